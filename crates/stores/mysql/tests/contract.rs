//! A real MariaDB or MySQL.

use leasehold_contract::{Link, Server};
use leasehold_core::Key;
use leasehold_scenes::service::{Service, ServiceBench, link_to, revoke_holders};
use leasehold_testbed::Mysql;

#[derive(Debug)]
pub(crate) struct MysqlService(Mysql);

impl Service for MysqlService {
    fn url(&self) -> String {
        self.0.url()
    }

    fn sever(&self, key: &Key) {
        revoke_holders(&self.url(), key);
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        Some(link_to(&[self.0.port()], |ports| self.0.url_on(ports[0])))
    }
}

impl Server for MysqlService {
    fn freeze(&self) {
        self.0.server().pause();
    }

    fn thaw(&self) {
        self.0.server().resume();
    }

    fn kill(&self) {
        self.0.server().kill();
    }

    fn start(&self) {
        self.0.server().start_again();
    }
}

pub(crate) async fn mariadb() -> ServiceBench<MysqlService> {
    ServiceBench(MysqlService(Mysql::mariadb().start()))
}

pub(crate) async fn mysql_9() -> ServiceBench<MysqlService> {
    ServiceBench(MysqlService(Mysql::version_9().start()))
}
