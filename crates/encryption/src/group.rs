//! A room's MLS group, as one of its devices has it.

use openmls::prelude::*;
use protocol::RoomId;
use serde::{Deserialize, Serialize};

use crate::{
    api::{GroupInfo, NewCommit},
    bytes::Bytes,
    crypto::{Random, Secret},
    error::{Error, require},
    identity::{Certificate, Package},
    provider::{Provider, SUITE, Stored},
    public_group::{
        self, Members, ROSTER_EXTENSION, credential, endless, extensions, from_tls, group_id, to_tls,
    },
    room_key::{Epoch, RoomKey},
    roster::Roster,
};

/// A device that has its user's keys.
#[derive(Clone)]
pub(crate) struct OwnDevice {
    pub(crate) certificate: Certificate,
    pub(crate) secret: Secret,
    pub(crate) random: Random,
}

/// Methods that change it consume it, so that nothing is left of a change that has failed.
pub(crate) struct Group {
    room: RoomId,
    provider: Provider,
    mls: Box<MlsGroup>,
    pub(crate) members: Members,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct SavedGroup {
    number: u64,
    values: Stored,
}

/// What a commit changes.
pub(crate) struct Changes {
    pub(crate) roster: Roster,
    pub(crate) added: Vec<KeyPackage>,
    /// Leaves.
    pub(crate) removed: Vec<u32>,
}

impl OwnDevice {
    /// Returns an MLS key package and its secrets.
    pub(crate) fn key_package(&self) -> Result<(Bytes, Stored), Error> {
        let provider = Provider::new(&self.random, []);
        let builder =
            KeyPackage::builder().key_package_lifetime(endless()).leaf_node_capabilities(capabilities());
        let bundle = builder
            .build(SUITE, &provider, &self.secret, credential(&self.certificate))
            .map_err(Error::invalid)?;
        Ok((to_tls(bundle.key_package()), provider.stored()))
    }

    fn leaf(&self) -> LeafNodeParameters {
        LeafNodeParameters::builder()
            .with_credential_with_key(credential(&self.certificate))
            .with_capabilities(capabilities())
            .build()
    }
}

/// Checks that the MLS key package is that of the device which the package names.
pub(crate) fn key_package(package: &Package) -> Result<KeyPackage, Error> {
    let unchecked: KeyPackageIn = from_tls(&package.key_package)?;
    let checked = unchecked
        .validate(&Provider::new(&Random::SYSTEM, []), ProtocolVersion::Mls10)
        .map_err(Error::invalid)?;
    let is_same = public_group::certificate(checked.leaf_node())? == package.certificate;
    require(is_same && checked.ciphersuite() == SUITE, "a key package is of another device")?;
    Ok(checked)
}

fn capabilities() -> Capabilities {
    Capabilities::builder()
        .ciphersuites(vec![SUITE])
        .extensions(vec![ExtensionType::Unknown(ROSTER_EXTENSION)])
        .build()
}

/// Commits are not encrypted, so that the server can check them.
fn config() -> MlsGroupJoinConfig {
    MlsGroupJoinConfig::builder()
        .wire_format_policy(PURE_PLAINTEXT_WIRE_FORMAT_POLICY)
        .use_ratchet_tree_extension(true)
        .build()
}

/// The ways into a group.
impl Group {
    pub(crate) fn start(
        room: RoomId,
        epoch: Epoch,
        me: &OwnDevice,
        changes: Changes,
    ) -> Result<(Self, NewCommit), Error> {
        let provider = Provider::new(&me.random, []);
        let mls = MlsGroup::builder()
            .ciphersuite(SUITE)
            .with_group_id(group_id(room, epoch.group))
            .with_wire_format_policy(PURE_PLAINTEXT_WIRE_FORMAT_POLICY)
            .use_ratchet_tree_extension(true)
            .with_capabilities(capabilities())
            .lifetime(endless())
            .with_group_context_extensions(extensions(&changes.roster))
            .build(&provider, &me.secret, credential(&me.certificate))
            .map_err(Error::invalid)?;
        let members = Members { epoch, roster: changes.roster.clone(), devices: [].into() };
        let (group, commit) = Self { room, provider, mls: Box::new(mls), members }.commit(me, changes)?;
        let tree = Some(to_tls(&group.mls.export_ratchet_tree()));
        Ok((group, NewCommit { message: None, tree, ..commit }))
    }

    /// Joins by an external commit, which also removes an earlier leaf of this device.
    pub(crate) fn join(room: RoomId, info: &GroupInfo, me: &OwnDevice) -> Result<(Self, NewCommit), Error> {
        let provider = Provider::new(&me.random, []);
        let (mls, bundle) = MlsGroup::external_commit_builder()
            .with_config(config())
            .with_ratchet_tree(from_tls(&info.tree)?)
            .build_group(
                &provider,
                public_group::parse_group_info(&info.group_info)?,
                credential(&me.certificate),
            )
            .map_err(Error::invalid)?
            .leaf_node_parameters(me.leaf())
            .load_psks(provider.storage())
            .and_then(|builder| builder.build(&provider, &provider, &me.secret, |_| true))
            .map_err(Error::invalid)?
            .finalize(&provider)
            .map_err(Error::invalid)?;
        Self::new(room, provider, mls)?.publish(me, &bundle)
    }

    /// Returns the group and the device that has signed the welcome. The used key package is taken out of `packages`.
    pub(crate) fn welcomed(
        room: RoomId,
        welcome: &[u8],
        packages: &mut Vec<Stored>,
        random: &Random,
    ) -> Result<(Self, Certificate), Error> {
        let MlsMessageBodyIn::Welcome(welcome) = from_tls::<MlsMessageIn>(welcome)?.extract() else {
            return Err(Error::invalid("expected a welcome"));
        };
        let provider = Provider::new(random, packages.iter().flat_map(Stored::clone));
        let staged =
            StagedWelcome::new_from_welcome(&provider, &config(), welcome, None).map_err(Error::invalid)?;
        let signer = staged.welcome_sender_index().u32();
        let mls = staged.into_group(&provider).map_err(Error::invalid)?;
        packages.retain(|package| package.keys().all(|key| provider.remove(key)));
        let group = Self::new(room, provider, mls)?;
        let signer = group.members.check(signer)?;
        Ok((group, signer))
    }

    pub(crate) fn load(room: RoomId, stored: SavedGroup, random: &Random) -> Result<Self, Error> {
        let provider = Provider::new(random, stored.values);
        let mls =
            MlsGroup::load(provider.storage(), &group_id(room, stored.number)).map_err(Error::invalid)?;
        Self::new(room, provider, mls.ok_or_else(|| Error::invalid("the stored group is incomplete"))?)
    }

    fn new(room: RoomId, provider: Provider, mls: MlsGroup) -> Result<Self, Error> {
        Ok(Self { members: Members::of(room, mls.public_group())?, room, provider, mls: Box::new(mls) })
    }
}

/// What a member does.
impl Group {
    pub(crate) fn stored(&self) -> SavedGroup {
        SavedGroup { number: self.members.epoch.group, values: self.provider.stored() }
    }

    pub(crate) fn key(&self) -> RoomKey {
        let secret = self.mls.export_secret(&self.provider, "rookery room key", &[], 32).ok();
        let secret = secret.and_then(|bytes| bytes.try_into().ok()).expect("a removed device has no `Group`");
        RoomKey { epoch: self.members.epoch, secret: Secret(secret) }
    }

    /// Applies another device's commit. `None` if it removes this one.
    pub(crate) fn follow(self, commit: &[u8]) -> Result<Option<Self>, Error> {
        let Self { room, provider, mut mls, members } = self;
        let message =
            mls.process_message(&provider, public_group::parse_commit(commit)?).map_err(Error::invalid)?;
        let (commit, committer) = public_group::staged_commit(message)?;
        if commit.self_removed() {
            return Ok(None);
        }
        mls.merge_staged_commit(&provider, commit).map_err(Error::invalid)?;
        let next = Self::new(room, provider, *mls)?;
        members.check_change(&next.members, &committer)?;
        Ok(Some(next))
    }

    /// Makes a commit, and returns it with the group as it will be if the server accepts it.
    pub(crate) fn commit(self, me: &OwnDevice, changes: Changes) -> Result<(Self, NewCommit), Error> {
        let Self { room, provider, mut mls, members } = self;
        let mut builder = mls
            .commit_builder()
            .force_self_update(true)
            .leaf_node_parameters(me.leaf())
            .propose_removals(changes.removed.into_iter().map(LeafNodeIndex::new))
            .propose_adds(changes.added);
        if changes.roster != members.roster {
            builder = builder
                .propose_group_context_extensions(extensions(&changes.roster))
                .map_err(Error::invalid)?;
        }
        let bundle = builder
            .load_psks(provider.storage())
            .and_then(|builder| builder.build(&provider, &provider, &me.secret, |_| true))
            .map_err(Error::invalid)?
            .stage_commit(&provider)
            .map_err(Error::invalid)?;
        mls.merge_pending_commit(&provider).map_err(Error::invalid)?;
        Self::new(room, provider, *mls)?.publish(me, &bundle)
    }

    /// The caller adds the number, and what concerns older keys.
    fn publish(self, me: &OwnDevice, bundle: &CommitMessageBundle) -> Result<(Self, NewCommit), Error> {
        let group_info =
            self.mls.export_group_info(&self.provider, &me.secret, false).map_err(Error::invalid)?;
        let commit = NewCommit {
            number: 0,
            message: Some(to_tls(bundle.commit())),
            tree: None,
            group_info: to_tls(&group_info),
            welcome: bundle.to_welcome_msg().map(|welcome| to_tls(&welcome)),
            key: self.key().id(self.room),
            last_key: None,
            shared_keys: Vec::new(),
            recovery_keys: Vec::new(),
            wanted: Vec::new(),
        };
        Ok((self, commit))
    }
}
