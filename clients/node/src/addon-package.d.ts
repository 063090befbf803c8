// `tools/npm.sh` makes this package from `crates/node`. It is optional.
declare module "leasehold-client-native";
