//! An open connection and its TLS tunnel, if any.

use futures::FutureExt as _;
use mysql_async::prelude::Queryable as _;
use mysql_async::{Conn, Error, Value};

use super::tunnel::Tunnel;

/// A row's columns, with NULL as an empty value.
pub(crate) type Row = Vec<Vec<u8>>;

pub(super) struct Connection {
    pub(super) conn: Conn,
    pub(super) tunnel: Option<Tunnel>,
}

impl Connection {
    pub(super) async fn query(&mut self, sql: &str) -> Result<Vec<Row>, Error> {
        let request = self.conn.query::<mysql_async::Row, _>(sql);
        let rows = match &mut self.tunnel {
            Some(tunnel) => tunnel.forward(request).await?,
            None => request.await?,
        };
        let column = |value| if let Value::Bytes(bytes) = value { bytes } else { Vec::new() };
        Ok(rows.into_iter().map(|row| row.unwrap().into_iter().map(column).collect()).collect())
    }

    /// Sends `COM_QUIT`, without which the server logs a warning.
    pub(super) fn close(self) {
        let _ = self.conn.disconnect().now_or_never();
        if let Some(tunnel) = self.tunnel {
            tunnel.close();
        }
    }
}
