//! The public part of a room's MLS group, and the rules for it that devices and the server both apply.

use std::collections::BTreeMap;

use openmls::{
    messages::group_info::VerifiableGroupInfo,
    prelude::{tls_codec, *},
    treesync::LeafNodeSource,
};
use protocol::RoomId;

use crate::{
    bytes::{Bytes, decode, encode},
    crypto::Random,
    error::{Error, require},
    identity::Certificate,
    provider::{Provider, SUITE},
    room_key::Epoch,
    roster::Roster,
};

/// The type of the extension with the roster, from the range for private use.
pub(crate) const ROSTER_EXTENSION: u16 = 0xf7b1;
/// The bytes of an Ed25519 signature with its length, which end a group info.
const SIGNATURE_BYTES: usize = 66;

/// Who is in a group in one epoch.
#[derive(Clone)]
pub(crate) struct Members {
    pub(crate) epoch: Epoch,
    pub(crate) roster: Roster,
    /// By their leaves.
    pub(crate) devices: BTreeMap<u32, Certificate>,
}

impl Members {
    /// Reads a group, without checking the signatures of its certificates.
    pub(crate) fn of(room: RoomId, group: &PublicGroup) -> Result<Self, Error> {
        let context = group.group_context();
        let (of_room, number): (RoomId, u64) = decode(context.group_id().as_slice())?;
        require(
            of_room == room && *context.group_id() == group_id(room, number),
            "the group is of another room",
        )?;
        require(context.ciphersuite() == SUITE, "the group has another cipher suite")?;
        let epoch = Epoch { group: number, epoch: context.epoch().as_u64() };
        let roster: Roster =
            decode(context.extensions().unknown(ROSTER_EXTENSION).map_or(&[], |roster| &roster.0))?;
        require(*context.extensions() == extensions(&roster), "the group has other extensions")?;
        roster.check(epoch)?;
        let mut devices = BTreeMap::new();
        for (index, leaf) in group.treesync().full_leaves() {
            let device = certificate(leaf)?;
            require(roster.holder(&device.identity).is_some(), "a device's person was not let in")?;
            devices.insert(index.u32(), device);
        }
        Ok(Self { epoch, roster, devices })
    }

    /// Checks a group that is seen for the first time, and returns the device at the leaf that has signed it.
    pub(crate) fn check(&self, signer: u32) -> Result<Certificate, Error> {
        require(self.devices.values().all(Certificate::is_valid), "a device is not signed by its person")?;
        let signer =
            self.devices.get(&signer).filter(|device| self.roster.admitted(&device.identity).is_some());
        signer.cloned().ok_or_else(|| Error::invalid("the group is signed with replaced keys"))
    }

    pub(crate) fn check_change(&self, next: &Self, committer: &Certificate) -> Result<(), Error> {
        self.roster.check_change(&next.roster, next.epoch, &committer.identity)?;
        let may_join =
            |device: &Certificate| next.roster.admitted(&device.identity).is_some() && device.is_valid();
        require(next.added_since(self).all(may_join), "a device is not signed by its person's current key")
    }

    /// The devices that are new, or have a new certificate.
    pub(crate) fn added_since(&self, last: &Self) -> impl Iterator<Item = &Certificate> {
        self.devices
            .iter()
            .filter(|(leaf, device)| last.devices.get(leaf) != Some(device))
            .map(|(_, device)| device)
    }
}

/// A group as somebody outside sees it, by its group info and tree. All signatures in it are right.
pub(crate) struct Published {
    pub(crate) members: Members,
    pub(crate) signer: Certificate,
}

impl Published {
    pub(crate) fn new(room: RoomId, group_info: &[u8], tree: &[u8]) -> Result<Self, Error> {
        let (group, signer) = load(group_info, tree)?;
        let members = Members::of(room, &group)?;
        Ok(Self { signer: members.check(signer)?, members })
    }
}

/// Applies MLS's own checks. Returns the group and the leaf that has signed the group info.
pub(crate) fn load(group_info: &[u8], tree: &[u8]) -> Result<(PublicGroup, u32), Error> {
    let provider = Provider::new(&Random::SYSTEM, []);
    let info = parse_group_info(group_info)?;
    let is_plain = info.extensions().external_pub().is_some() && info.extensions().iter().count() == 1;
    require(is_plain, "a group info has the key for joining, and nothing else")?;
    let (group, info) = PublicGroup::from_external(
        &provider,
        provider.storage(),
        from_tls(tree)?,
        info,
        ProposalStore::new(),
    )
    .map_err(Error::invalid)?;
    // OpenMLS does not tell the signer, which is the last field before the signature.
    let info = to_tls(&info);
    let signer = info[..info.len() - SIGNATURE_BYTES].last_chunk().expect("the signature was verified");
    Ok((group, u32::from_be_bytes(*signer)))
}

/// Checks the form of a commit, and returns it with the device that has made it.
pub(crate) fn staged_commit(message: ProcessedMessage) -> Result<(StagedCommit, Certificate), Error> {
    let sender: Certificate = decode(message.credential().serialized_content())?;
    let ProcessedMessageContent::StagedCommitMessage(commit) = message.into_content() else {
        return Err(Error::invalid("expected a commit"));
    };
    let known = [
        ProposalType::Add,
        ProposalType::Remove,
        ProposalType::ExternalInit,
        ProposalType::GroupContextExtensions,
    ];
    let is_known = |queued: &QueuedProposal| known.contains(&queued.proposal().proposal_type());
    require(commit.queued_proposals().all(is_known), "a commit has an unsupported proposal")?;
    let leaf = commit
        .update_path_leaf_node()
        .ok_or_else(|| Error::invalid("a commit must renew its sender's keys"))?;
    let committer = certificate(leaf)?;
    let is_same = committer.keys == sender.keys && committer.identity.root == sender.identity.root;
    require(is_same, "a commit changes whose device its sender is")?;
    Ok((*commit, committer))
}

pub(crate) fn certificate(leaf: &LeafNode) -> Result<Certificate, Error> {
    let device: Certificate = decode(leaf.credential().serialized_content())?;
    require(
        leaf.signature_key().as_slice() == device.keys.signing.0,
        "a leaf has another device's certificate",
    )?;
    let ends =
        matches!(leaf.leaf_node_source(), LeafNodeSource::KeyPackage(lifetime) if *lifetime != endless());
    require(!ends, "a leaf that expires would keep newcomers out")?;
    let is_plain = *leaf.credential() == credential(&device).credential
        && leaf.extensions().iter().next().is_none()
        && leaf.capabilities().ciphersuites().contains(&SUITE.into())
        && leaf.capabilities().extensions().contains(&ExtensionType::Unknown(ROSTER_EXTENSION));
    require(is_plain, "a leaf has unsupported options")?;
    Ok(device)
}

pub(crate) fn credential(device: &Certificate) -> CredentialWithKey {
    CredentialWithKey {
        credential: BasicCredential::new(encode(device)).into(),
        signature_key: device.keys.signing.0.to_vec().into(),
    }
}

/// The lifetime of all MLS key packages: see [`crate::api::Package`].
pub(crate) fn endless() -> Lifetime {
    Lifetime::init(0, i64::MAX as u64)
}

pub(crate) fn group_id(room: RoomId, number: u64) -> GroupId {
    GroupId::from_slice(&encode(&(room, number)))
}

pub(crate) fn extensions(roster: &Roster) -> Extensions<GroupContext> {
    let required = RequiredCapabilitiesExtension::new(&[ExtensionType::Unknown(ROSTER_EXTENSION)], &[], &[]);
    let roster = Extension::Unknown(ROSTER_EXTENSION, UnknownExtension(encode(roster)));
    Extensions::from_vec(vec![Extension::RequiredCapabilities(required), roster])
        .expect("both are allowed in a context")
}

pub(crate) fn parse_group_info(bytes: &[u8]) -> Result<VerifiableGroupInfo, Error> {
    match from_tls::<MlsMessageIn>(bytes)?.extract() {
        MlsMessageBodyIn::GroupInfo(info) if info.ciphersuite() == SUITE => Ok(info),
        _ => Err(Error::invalid("expected a group info")),
    }
}

pub(crate) fn parse_commit(bytes: &[u8]) -> Result<ProtocolMessage, Error> {
    from_tls::<MlsMessageIn>(bytes)?.try_into_protocol_message().map_err(Error::invalid)
}

pub(crate) fn from_tls<T: tls_codec::Deserialize>(bytes: &[u8]) -> Result<T, Error> {
    T::tls_deserialize_exact(bytes).map_err(|_| Error::invalid("an MLS message can't be decoded"))
}

pub(crate) fn to_tls(value: &impl tls_codec::Serialize) -> Bytes {
    Bytes(value.tls_serialize_detached().expect("no part of a group has a gibibyte"))
}
