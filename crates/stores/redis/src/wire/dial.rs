//! Opens a TCP, TLS or Unix socket stream to the server.

use leasehold_store::dial::{self, Ends, Stream, Verification};
use leasehold_store::tls::{Failure, Tls};
use leasehold_store::url::Member;
use leasehold_system::net;

use super::super::config::Address;

pub(super) async fn dial(
    address: &Address,
    tls: Option<&(Tls, Verification)>,
) -> Result<(Box<dyn Stream>, Option<Ends>), Failure> {
    match address {
        Address::Unix(path) => {
            Ok((Box::new(net::connect_unix(path).await.map_err(dial::unreachable)?), None))
        }
        Address::Tcp(Member { host, port }) => {
            let tls = tls.map(|(files, checks)| (files, *checks));
            dial::dial_verifying(host, *port, tls).await.map_err(with_remedy)
        }
    }
}

fn with_remedy(mut failure: Failure) -> Failure {
    if failure.detail.contains("`?ca=`") {
        failure.detail += ". If your provider publishes no CA, `?ssl_cert_reqs=none` encrypts \
                           without verifying the server";
    }
    failure
}
