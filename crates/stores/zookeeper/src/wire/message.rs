//! The requests that this store needs, and their answers.

use super::jute::{FrameReader, FrameWriter, Garbled};

/// The id of an authentication request.
const AUTH_XID: i32 = -4;
/// The id of an event.
const EVENT_XID: i32 = -1;
const AUTH: i32 = 100;
const NODE_DELETED: i32 = 2;
const NODE_CHANGED: i32 = 3;
const ALL_PERMISSIONS: i32 = 31;
const EPHEMERAL_SEQUENTIAL: i32 = 3;
const CONTAINER: i32 = 4;
/// Matches every version of a node's data.
pub(in super::super) const ANY: i32 = -1;
/// Matches no version.
pub(in super::super) const NO_VERSION: i32 = i32::MIN;
const PERSISTENT: i32 = 0;
const CHECK: i32 = 13;
/// The result code of a request in a `multi` that was not carried out.
const FAILED: i32 = -1;

/// A request about a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in super::super) enum Request {
    /// Creates an ephemeral node. The server appends a sequence number to its path.
    Join {
        path: String,
        data: Vec<u8>,
    },
    /// Creates a node that the server deletes after its last child is gone.
    Container {
        path: String,
    },
    /// Creates a node that stays.
    Create {
        path: String,
        data: Vec<u8>,
    },
    /// Replaces a node's data if they have this version.
    Set {
        path: String,
        data: Vec<u8>,
        version: i32,
    },
    Delete {
        path: String,
        version: i32,
    },
    /// Checks that a node exists. Only for use in `Together`.
    Check {
        path: String,
    },
    /// Carries out all of these requests or none.
    Together(Vec<Request>),
    Data {
        path: String,
        watch: bool,
    },
    Children {
        path: String,
    },
    /// Reads the metadata of a node.
    Exists {
        path: String,
    },
    /// Answered when the member has caught up with the leader.
    Sync {
        path: String,
    },
    /// Lists the ephemeral nodes of the session (ZooKeeper 3.6 and later).
    Ephemerals,
    /// The cheapest request.
    Touch,
    Close,
}

/// An answer of a server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Answer {
    Joined { path: String, created: i64 },
    Data { data: Vec<u8>, stat: Stat },
    Stat(Stat),
    Names(Vec<String>),
    Together(TogetherOutcome),
    Done,
}

/// The result of [`Request::Together`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) enum TogetherOutcome {
    Done,
    /// Nothing was carried out, because the request with this number failed. The first request has
    /// the number 0.
    Failed {
        step: usize,
        code: Code,
    },
}

/// The metadata of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) struct Stat {
    /// The transaction that created the node.
    pub(in super::super) created: i64,
    /// The transaction that wrote its data.
    pub(in super::super) written: i64,
    /// When the node was created, in milliseconds since 1970 by the leader's clock.
    pub(in super::super) created_at: i64,
    /// When its data were written, on the same clock.
    pub(in super::super) written_at: i64,
    /// How often its data were written after the creation.
    pub(in super::super) version: i32,
    /// How many children the node has.
    pub(in super::super) children: i32,
    /// The session of an ephemeral node; 0 for other nodes.
    pub(in super::super) owner: i64,
}

/// The error code of a refused request, which had no effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) struct Code(pub(in super::super) i32);

impl Code {
    pub(in super::super) const NO_NODE: Self = Self(-101);
    pub(in super::super) const NO_AUTH: Self = Self(-102);
    pub(in super::super) const BAD_VERSION: Self = Self(-103);
    pub(in super::super) const PARENT_IS_EPHEMERAL: Self = Self(-108);
    pub(in super::super) const NODE_EXISTS: Self = Self(-110);
    pub(in super::super) const SESSION_EXPIRED: Self = Self(-112);
    pub(in super::super) const INVALID_ACL: Self = Self(-114);
    pub(in super::super) const AUTH_FAILED: Self = Self(-115);
    pub(in super::super) const SESSION_MOVED: Self = Self(-118);
    pub(in super::super) const NOT_READ_ONLY: Self = Self(-119);
    pub(in super::super) const EPHEMERAL_ON_LOCAL_SESSION: Self = Self(-120);
    pub(in super::super) const LOGIN_REQUIRED: Self = Self(-124);
    pub(in super::super) const QUOTA_EXCEEDED: Self = Self(-125);
    pub(in super::super) const THROTTLED: Self = Self(-127);
    pub(in super::super) const UNIMPLEMENTED: Self = Self(-6);
}

/// A frame from the server.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Frame<'a> {
    /// The answer to a request. The kind of the request determines how to read the body.
    Reply { xid: i32, zxid: i64, code: i32, body: &'a [u8] },
    /// The answer to an authentication.
    Auth { code: i32 },
    /// A watched node was deleted.
    Deleted(&'a str),
    /// The data of a watched node changed.
    Changed(&'a str),
    /// Another event.
    Other,
}

impl Request {
    const fn opcode(&self) -> i32 {
        match self {
            Self::Join { .. } | Self::Create { .. } => 15,
            Self::Set { .. } => 5,
            Self::Check { .. } => CHECK,
            Self::Together(_) => 14,
            Self::Container { .. } => 19,
            Self::Delete { .. } => 2,
            Self::Touch | Self::Exists { .. } => 3,
            Self::Data { .. } => 4,
            Self::Children { .. } => 8,
            Self::Sync { .. } => 9,
            Self::Ephemerals => 103,
            Self::Close => -11,
        }
    }

    /// Whether this request is a part of a renewal.
    pub(super) const fn renews(&self) -> bool {
        matches!(self, Self::Touch | Self::Ephemerals | Self::Delete { version: NO_VERSION, .. })
    }

    /// The frame of this request. If it is `private`, only this user may use the nodes that it
    /// creates. Otherwise everybody may do everything with them, as with those of Curator and
    /// kazoo.
    pub(super) fn frame(&self, xid: i32, private: bool) -> Vec<u8> {
        let mut frame = FrameWriter::new();
        frame.int(xid).int(self.opcode());
        self.put(&mut frame, private);
        frame.finish()
    }

    fn put(&self, frame: &mut FrameWriter, private: bool) {
        match self {
            Self::Join { path, data } => create(frame, path, data, private, EPHEMERAL_SEQUENTIAL),
            Self::Container { path } => create(frame, path, &[], private, CONTAINER),
            Self::Create { path, data } => create(frame, path, data, private, PERSISTENT),
            Self::Set { path, data, version } => {
                frame.text(path).bytes(data).int(*version);
            }
            Self::Delete { path, version } => {
                frame.text(path).int(*version);
            }
            Self::Check { path } => {
                frame.text(path).int(ANY);
            }
            Self::Together(requests) => {
                for request in requests {
                    frame.int(request.opcode()).bool(false).int(-1);
                    request.put(frame, private);
                }
                frame.int(-1).bool(true).int(-1);
            }
            Self::Data { path, watch } => {
                frame.text(path).bool(*watch);
            }
            Self::Children { path } | Self::Exists { path } => {
                frame.text(path).bool(false);
            }
            Self::Touch => {
                frame.text("/").bool(false);
            }
            Self::Sync { path } => {
                frame.text(path);
            }
            Self::Ephemerals => {
                frame.text("/");
            }
            Self::Close => {}
        }
    }

    /// Reads the answer to this request.
    pub(super) fn answer(&self, body: &[u8]) -> Result<Answer, Garbled> {
        let mut body = FrameReader::new(body);
        Ok(match self {
            Self::Join { .. } => {
                let path = body.text()?.to_owned();
                Answer::Joined { path, created: stat(&mut body)?.created }
            }
            Self::Create { .. } => {
                body.text()?;
                Answer::Stat(stat(&mut body)?)
            }
            Self::Set { .. } | Self::Exists { .. } => Answer::Stat(stat(&mut body)?),
            Self::Together(requests) => Answer::Together(together(requests, &mut body)?),
            Self::Data { .. } => {
                let data = body.bytes()?.to_vec();
                Answer::Data { data, stat: stat(&mut body)? }
            }
            Self::Children { .. } | Self::Ephemerals => Answer::Names(body.texts()?),
            _ => Answer::Done,
        })
    }
}

fn create(frame: &mut FrameWriter, path: &str, data: &[u8], private: bool, flags: i32) {
    let (scheme, id) = if private { ("auth", "") } else { ("world", "anyone") };
    frame.text(path).bytes(data).int(1).int(ALL_PERMISSIONS).text(scheme).text(id).int(flags);
}

/// Reads the answers to several requests. If one of them failed, all have an error code, and the
/// ones before it have the code 0.
fn together(requests: &[Request], body: &mut FrameReader<'_>) -> Result<TogetherOutcome, Garbled> {
    for step in 0..requests.len() {
        let (kind, _done, _error) = (body.int()?, body.bool()?, body.int()?);
        if kind != FAILED {
            // This request was carried out, so all of them were.
            return Ok(TogetherOutcome::Done);
        }
        let code = Code(body.int()?);
        if code.0 != 0 {
            return Ok(TogetherOutcome::Failed { step, code });
        }
    }
    Err(Garbled)
}

fn stat(body: &mut FrameReader<'_>) -> Result<Stat, Garbled> {
    let (created, written, created_at, written_at) =
        (body.long()?, body.long()?, body.long()?, body.long()?);
    let (version, _children_version, _acl_version) = (body.int()?, body.int()?, body.int()?);
    let (owner, _data_length, children) = (body.long()?, body.int()?, body.int()?);
    Ok(Stat { created, written, created_at, written_at, version, children, owner })
}

pub(super) fn auth_frame(secret: &[u8]) -> Vec<u8> {
    let mut frame = FrameWriter::new();
    frame.int(AUTH_XID).int(AUTH).int(0).text("digest").bytes(secret);
    frame.finish()
}

/// Reads the kind of a frame.
pub(super) fn read(frame: &[u8]) -> Result<Frame<'_>, Garbled> {
    let mut reader = FrameReader::new(frame);
    let (xid, zxid, code) = (reader.int()?, reader.long()?, reader.int()?);
    match xid {
        AUTH_XID => Ok(Frame::Auth { code }),
        EVENT_XID => {
            let (kind, _state) = (reader.int()?, reader.int()?);
            let path = reader.text()?;
            Ok(match kind {
                NODE_DELETED => Frame::Deleted(path),
                NODE_CHANGED => Frame::Changed(path),
                _ => Frame::Other,
            })
        }
        xid => Ok(Frame::Reply { xid, zxid, code, body: &frame[16..] }),
    }
}

/// The id and the password of a session.
#[derive(Clone, PartialEq, Eq)]
pub(in super::super) struct Credentials {
    pub(in super::super) id: i64,
    pub(in super::super) password: Vec<u8>,
}

/// A client with these values owns the session, so they are not shown.
impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Credentials(..)")
    }
}

/// The frame that opens or resumes a session.
pub(super) fn connect_frame(
    resumed: Option<&Credentials>,
    timeout_ms: i32,
    last_zxid: i64,
) -> Vec<u8> {
    let mut frame = FrameWriter::new();
    frame.int(0).long(last_zxid).int(timeout_ms);
    match resumed {
        Some(Credentials { id, password }) => frame.long(*id).bytes(password),
        None => frame.long(0).bytes(&[0; 16]),
    };
    // `false`: do not accept a server that is cut off from the others.
    frame.bool(false);
    frame.finish()
}

/// Reads the answer: the session and its timeout in milliseconds; `None` if the server does not
/// know the session any more.
pub(super) fn connected(frame: &[u8]) -> Result<Option<(Credentials, i32)>, Garbled> {
    let mut reader = FrameReader::new(frame);
    let (_version, timeout_ms, id) = (reader.int()?, reader.int()?, reader.long()?);
    let password = reader.bytes()?.to_vec();
    Ok((timeout_ms > 0 && id != 0).then_some((Credentials { id, password }, timeout_ms)))
}
