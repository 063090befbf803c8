//! The steps from the raw lock on Redis to the scripts of leasehold, on one server or on a quorum.

use futures::future::{FutureExt as _, LocalBoxFuture, join_all};
use redis::Script;
use redis::aio::MultiplexedConnection;

use crate::raw::{COMPARE_AND_DELETE, Raw, Step};

const SET: &str = "return redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2])";
/// The least that a fence needs which grows through the loss of all data.
const FENCED: &str = "local last, time = redis.call('GET', KEYS[2]), redis.call('TIME')
local fence = time[1] .. string.sub('000000', #time[2] + 1) .. time[2]
if (not last or last < fence) and redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then
  redis.call('SET', KEYS[2], fence, 'PX', ARGV[3])
  return fence
end";
/// The fast paths of the Redis store. Those of Redlock have the same commands.
const ENTER: &str = concat!(
    "local GRANTS = true\n",
    include_str!("../../../../stores/redis/src/scripts/enter.lua")
);
const LEAVE: &str = include_str!("../../../../stores/redis/src/scripts/leave.lua");

/// The claim, the TTL, how long the fence lasts, the holder, and whether the claim waits.
const ARGUMENTS: [&str; 5] = [
    "000102030405060708090a0b0c0d0e0f",
    "30000",
    "3630000",
    "0f0e0d0c0b0a09080706050403020100 9 host:4242",
    "wait",
];

/// A lock of two scripts. The release begins when all servers have granted the lock.
pub(crate) struct RawScripts {
    connections: Vec<MultiplexedConnection>,
    /// The acquire and the release, each with the numbers of its keys and its arguments.
    scripts: [(Script, usize, usize); 2],
    names: [String; 6],
}

impl RawScripts {
    pub(crate) async fn steps(urls: &[String]) -> Vec<Step> {
        let give = (COMPARE_AND_DELETE, 1, 1);
        let parts = [
            ("the acquire is a script too", [(SET, 1, 2), give]),
            ("a fence that follows the server's clock", [(FENCED, 2, 3), give]),
            ("the holder's name, and a look for waiters", [(ENTER, 4, 5), (LEAVE, 2, 1)]),
            ("the names of the line's keys", [(ENTER, 6, 5), (LEAVE, 5, 1)]),
        ];
        // Redlock has no line.
        let parts = &parts[..if urls.len() == 1 { 4 } else { 3 }];
        let mut steps: Vec<Step> = Vec::new();
        for (number, (part, scripts)) in parts.iter().enumerate() {
            let connect = async |url: &String| {
                let client = redis::Client::open(url.as_str()).unwrap();
                client.get_multiplexed_async_connection().await.unwrap()
            };
            let connections = join_all(urls.iter().map(connect)).await;
            let scripts = scripts.map(|(text, keys, arguments)| {
                // The tombstone is the last key.
                (Script::new(&text.replace("KEYS[6]", "KEYS[#KEYS]")), keys, arguments)
            });
            let names = ["lock", "meta", "line", "wait", "hold", "late"]
                .map(|kind| format!("raw:{{step}}:{kind}:{number}"));
            steps.push((part, Box::new(Self { connections, scripts, names })));
        }
        steps
    }
}

impl Raw for RawScripts {
    fn pairs(&mut self, count: u32) -> LocalBoxFuture<'_, ()> {
        async move {
            for _ in 0..count {
                for (script, keys, arguments) in &self.scripts {
                    let mut call = script.key(&self.names[..*keys]);
                    call.arg(&ARGUMENTS[..*arguments]);
                    let each = self.connections.iter_mut();
                    for answer in join_all(each.map(|to| call.invoke_async(to))).await {
                        let answer: Option<String> = answer.unwrap();
                        assert!(answer.is_some(), "the key was free");
                    }
                }
            }
        }
        .boxed_local()
    }
}
