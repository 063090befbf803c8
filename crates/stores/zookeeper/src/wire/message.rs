//! Encodes the requests that this store needs, and decodes their responses.

use super::jute::{FrameReader, FrameWriter, Malformed};

const AUTH_XID: i32 = -4;
const EVENT_XID: i32 = -1;
const AUTH: i32 = 100;
const NODE_DELETED: i32 = 2;
const NODE_CHANGED: i32 = 3;
const ALL_PERMISSIONS: i32 = 31;
const EPHEMERAL_SEQUENTIAL: i32 = 3;
const CONTAINER: i32 = 4;
/// Matches every version of a node's data.
pub(in super::super) const ANY_VERSION: i32 = -1;
/// Matches no version.
pub(in super::super) const NO_VERSION: i32 = i32::MIN;
const PERSISTENT: i32 = 0;
const CHECK: i32 = 13;
/// The result type of a `multi` step that was not executed.
const FAILED: i32 = -1;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in super::super) enum Request {
    /// Creates an ephemeral sequential node.
    Join {
        path: String,
        data: Vec<u8>,
    },
    /// Creates a node that the server deletes once its last child is gone.
    Container {
        path: String,
    },
    Create {
        path: String,
        data: Vec<u8>,
    },
    /// Replaces a node's data if it has this version.
    Set {
        path: String,
        data: Vec<u8>,
        version: i32,
    },
    Delete {
        path: String,
        version: i32,
    },
    /// Checks that a node exists. Only valid in `Together`.
    Check {
        path: String,
    },
    /// Executes these requests atomically (`multi`).
    Together(Vec<Request>),
    Data {
        path: String,
        watch: bool,
    },
    Children {
        path: String,
    },
    /// Reads a node's metadata.
    Exists {
        path: String,
    },
    /// Completes once the member has caught up with the leader.
    Sync {
        path: String,
    },
    /// Lists the session's ephemeral nodes (ZooKeeper 3.6 and later).
    Ephemerals,
    /// The cheapest request.
    Touch,
    Close,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Response {
    Joined { path: String, created: i64 },
    Data { data: Vec<u8>, stat: Stat },
    Stat(Stat),
    Names(Vec<String>),
    Together(MultiOutcome),
    Done,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) enum MultiOutcome {
    Done,
    /// Nothing was executed, because the request at this index failed.
    Failed {
        step: usize,
        code: Code,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) struct Stat {
    /// The transaction that created the node.
    pub(in super::super) created: i64,
    /// The transaction that last wrote its data.
    pub(in super::super) written: i64,
    /// The creation time, as the leader's Unix time in milliseconds.
    pub(in super::super) created_at: i64,
    /// The time of the last write, on the same clock.
    pub(in super::super) written_at: i64,
    /// The number of writes since creation.
    pub(in super::super) version: i32,
    pub(in super::super) children: i32,
    /// The session that owns an ephemeral node, or 0 for other nodes.
    pub(in super::super) owner: i64,
}

/// The error code of a rejected request, which had no effect.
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

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Frame<'a> {
    /// A response, whose body format depends on the request.
    Reply { xid: i32, zxid: i64, code: i32, body: &'a [u8] },
    /// The response to an authentication request.
    Auth { code: i32 },
    /// A watched node was deleted.
    Deleted(&'a str),
    /// A watched node's data changed.
    Changed(&'a str),
    /// Any other watch event.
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

    pub(super) const fn renews(&self) -> bool {
        matches!(self, Self::Touch | Self::Ephemerals | Self::Delete { version: NO_VERSION, .. })
    }

    /// With `private`, created nodes are restricted to this user. Otherwise anyone has full access,
    /// as with Curator and kazoo.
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
                frame.text(path).int(ANY_VERSION);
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

    pub(super) fn decode_response(&self, body: &[u8]) -> Result<Response, Malformed> {
        let mut body = FrameReader::new(body);
        Ok(match self {
            Self::Join { .. } => {
                let path = body.text()?.to_owned();
                Response::Joined { path, created: stat(&mut body)?.created }
            }
            Self::Create { .. } => {
                body.text()?;
                Response::Stat(stat(&mut body)?)
            }
            Self::Set { .. } | Self::Exists { .. } => Response::Stat(stat(&mut body)?),
            Self::Together(requests) => Response::Together(together(requests, &mut body)?),
            Self::Data { .. } => {
                let data = body.bytes()?.to_vec();
                Response::Data { data, stat: stat(&mut body)? }
            }
            Self::Children { .. } | Self::Ephemerals => Response::Names(body.texts()?),
            _ => Response::Done,
        })
    }
}

fn create(frame: &mut FrameWriter, path: &str, data: &[u8], private: bool, flags: i32) {
    let (scheme, id) = if private { ("auth", "") } else { ("world", "anyone") };
    frame.text(path).bytes(data).int(1).int(ALL_PERMISSIONS).text(scheme).text(id).int(flags);
}

/// If one step of a `multi` failed, all have an error code, which is 0 for the steps before it.
fn together(requests: &[Request], body: &mut FrameReader<'_>) -> Result<MultiOutcome, Malformed> {
    for step in 0..requests.len() {
        let (kind, _done, _error) = (body.int()?, body.bool()?, body.int()?);
        if kind != FAILED {
            // This step was executed, so all of them were.
            return Ok(MultiOutcome::Done);
        }
        let code = Code(body.int()?);
        if code.0 != 0 {
            return Ok(MultiOutcome::Failed { step, code });
        }
    }
    Err(Malformed)
}

fn stat(body: &mut FrameReader<'_>) -> Result<Stat, Malformed> {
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

pub(super) fn read(frame: &[u8]) -> Result<Frame<'_>, Malformed> {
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

#[derive(Clone, PartialEq, Eq)]
pub(in super::super) struct Credentials {
    pub(in super::super) id: i64,
    pub(in super::super) password: Vec<u8>,
}

/// Hides the values, because any client that has them owns the session.
impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Credentials(..)")
    }
}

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
    // Do not accept a read-only server, which is cut off from the others.
    frame.bool(false);
    frame.finish()
}

/// Decodes the handshake response into the session and its timeout in milliseconds. Returns `None`
/// if the server no longer knows the session.
pub(super) fn connected(frame: &[u8]) -> Result<Option<(Credentials, i32)>, Malformed> {
    let mut reader = FrameReader::new(frame);
    let (_version, timeout_ms, id) = (reader.int()?, reader.int()?, reader.long()?);
    let password = reader.bytes()?.to_vec();
    Ok((timeout_ms > 0 && id != 0).then_some((Credentials { id, password }, timeout_ms)))
}
