//! Sends Redis commands in-process, because spawning `redis-cli` takes a hundred times as long.

use ::redis::{
    Client, Connection, ConnectionAddr, IntoConnectionInfo as _, RedisConnectionInfo, Value,
};

/// Returns a command's reply as `redis-cli --raw` prints it, with one line per element.
pub(crate) fn ask<A: AsRef<str>>(
    at: ConnectionAddr,
    user: RedisConnectionInfo,
    args: &[A],
) -> Result<String, String> {
    let answer = || {
        // Some tests count the commands of the clients.
        let user = user.set_skip_set_lib_name();
        let client = Client::open(at.into_connection_info()?.set_redis_settings(user))?;
        let mut connection: Connection = client.get_connection()?;
        let mut command = ::redis::Cmd::new();
        for arg in args {
            command.arg(arg.as_ref());
        }
        command.query::<Value>(&mut connection)
    };
    // Some replies, such as INFO's, use \r\n line endings.
    answer().map(|value| text(&value).replace('\r', "")).map_err(|error| error.to_string())
}

fn text(value: &Value) -> String {
    match value {
        Value::Nil => String::new(),
        Value::Okay => "OK".to_owned(),
        Value::Int(number) => number.to_string(),
        Value::SimpleString(text) => text.clone(),
        Value::BulkString(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        Value::Array(values) => values.iter().map(text).collect::<Vec<_>>().join("\n"),
        other => panic!("the server answers in another protocol: {other:?}"),
    }
}
