#![doc = include_str!("../README.md")]

mod batch;
mod config;
mod examine;
mod failover;
mod settings;
mod sql;
mod store;
mod wire;

use std::sync::Arc;

use leasehold_register::RegisterStore;
use leasehold_store::Descriptor;

pub use self::store::Table;

/// Describes the MySQL store's URL schemes and options, and how to open it.
pub const DESCRIPTOR: Descriptor = {
    let mut kind = Descriptor::new("MySQL", &["mysql", "mariadb"], |url| {
        Ok(Arc::new(Mysql::new(Table::new(url)?)))
    });
    kind.open_with_credentials = Some(|url, provider| {
        Ok(Arc::new(Mysql::new(Table::of(config::Config::parse(url, Some(provider))?))))
    });
    // The schemes that Rails and SQLAlchemy use.
    kind.aliases = &[
        "mysql2",
        "trilogy",
        "mysql+aiomysql",
        "mysql+asyncmy",
        "mysql+cymysql",
        "mysql+mariadbconnector",
        "mysql+mysqlconnector",
        "mysql+mysqldb",
        "mysql+pymysql",
        "mariadb+aiomysql",
        "mariadb+asyncmy",
        "mariadb+mariadbconnector",
        "mariadb+mysqldb",
        "mariadb+pymysql",
    ];
    kind.properties = store::PROPERTIES;
    kind.help = &[("mysql://USER@HOST/DATABASE", "a MySQL or MariaDB server")];
    kind.options = config::OPTIONS;
    kind.examples = &["mysql://h/db", "mariadb://h/db"];
    kind.proxied = &[("mysql", 3306), ("mariadb", 3306)];
    kind
};

/// A lock store backed by a MySQL or MariaDB server.
///
/// Create one with `Mysql::new(Table::new(url)?)`. See the [module documentation](self).
pub type Mysql = RegisterStore<Table>;
