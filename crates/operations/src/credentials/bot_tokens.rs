//! Tokens of bots. They are random secrets, not JSON Web Tokens.
//!
//! A bot token is stored as a login session without a refresh token, and is revoked in the same way.

use actors::session::Refusal;
use protocol::{DeviceId, ErrorCode, Millis, RoomId, UserId};
use store::{
    rules::{
        people::account_policy::Issued,
        programs::bots::{BotToken, Scope},
    },
    traits::{
        accounts::{SignIn, TokenFamily},
        documents::Records,
    },
};

use super::{
    CredentialService,
    identity::Identity,
    refusals::store_failed,
    rights::Rights,
    secret::{KeyedSecret, RandomSecret},
};

/// Lets people and scanners for secrets recognise a token.
pub(super) const PREFIX: &str = "rkb_";
/// When a token without an end expires: in 2100.
const NEVER: Millis = 4_102_444_800_000;

/// What a new token allows.
pub struct TokenWish {
    /// What the token is for.
    pub name: String,
    /// What it allows.
    pub scopes: Vec<Scope>,
    /// The only room in which it works.
    pub room: Option<RoomId>,
    /// After how many milliseconds it expires.
    pub lifetime: Option<Millis>,
}

impl CredentialService {
    /// Stores a new token, and returns it with its text.
    pub(crate) async fn create_bot_token(
        &self,
        bot: UserId,
        owner: UserId,
        TokenWish { name, scopes, room, lifetime }: TokenWish,
    ) -> Result<(BotToken, String), Refusal> {
        let (id, now) = (DeviceId::from_u128(self.random.bits()), self.clock.now());
        let secret = KeyedSecret::new((bot.as_u128(), id.as_u128()), &*self.random);
        let expires_at = lifetime.map(|lifetime| now + lifetime);
        let token = BotToken {
            bot,
            id,
            owner,
            name,
            hash: secret.hash(),
            scopes,
            room,
            created_at: now,
            expires_at,
            first_owner: None,
        };
        let unknown_to_all = RandomSecret::<32>::random(&*self.random).hash();
        let sign_in = SignIn {
            device: id,
            user: bot,
            label: token.name.clone(),
            created_at: now,
            last_used_at: now,
            expires_at: expires_at.unwrap_or(NEVER),
            tokens: TokenFamily { current: unknown_to_all, previous: None, rotated_at: now },
        };
        self.store.create_sign_in(&sign_in).await.map_err(store_failed)?;
        Records::new(&*self.store).create(&token).await.map_err(store_failed)?;
        Ok((token, format!("{PREFIX}{}", secret.text())))
    }

    /// `text` is what follows [`PREFIX`]. An expired token is `unauthenticated`, because no refresh helps.
    pub(super) async fn verify_bot_token(&self, text: &str) -> Result<Identity, ErrorCode> {
        let secret = KeyedSecret::parse(text).ok_or(ErrorCode::Unauthenticated)?;
        let found = Records::<BotToken>::new(&*self.store).get(secret.key()).await;
        let token =
            found.map_err(|error| store_failed(error).code)?.filter(|token| token.hash == secret.hash());
        let token = token.ok_or(ErrorCode::Unauthenticated)?;
        let expires_at = token.expires_at.unwrap_or(NEVER);
        if expires_at <= self.clock.now() {
            return Err(ErrorCode::Unauthenticated);
        }
        if !Issued::Bot(token.bot)
            .is_valid(&*self.store, token.owner)
            .await
            .map_err(|error| store_failed(error).code)?
        {
            return Err(ErrorCode::Disabled);
        }
        Ok(Identity {
            user: token.bot,
            device: token.id,
            expires_at,
            rights: Rights::of(&token),
            refresh_mark: None,
            api_key: None,
        })
    }
}
