#![doc = include_str!("../README.md")]

mod register;

pub use register::{
    Foreign, Leading, Listed, Loaded, Profile, Register, ServerTime, Stored, Swapped, Value,
};
