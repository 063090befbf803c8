//! Rejects at compile time a block whose result is work that would run after the release.

/// The result of a block that has finished its work: anything except a future or a thread's handle.
///
/// Rust has no negative bounds, so those types implement this trait twice, and the compiler reports
/// "type annotations needed". Await the future or join the thread inside the block:
///
/// ```compile_fail,E0283
/// # async fn example(lock: leasehold::Lock) {
/// lock.run(async |_| tokio::spawn(async { /* would run without the lock */ })).await;
/// # }
/// ```
///
/// Work that is meant to outlive the lock can be returned inside another value:
///
/// ```
/// # async fn example(lock: leasehold::Lock) {
/// lock.run(async |_| tokio::spawn(async { /* runs under the lock */ }).await).await;
/// lock.run(async |_| Some(tokio::spawn(async { /* a follow-up */ }))).await;
/// # }
/// ```
pub trait Finished<Check> {}

/// Appears in the compiler's error for a block that returns a future.
#[derive(Debug)]
pub struct AwaitItInsideTheBlock;

/// Appears in the compiler's error for a block that returns a thread's handle.
#[derive(Debug)]
pub struct JoinItInsideTheBlock;

impl<T> Finished<()> for T {}
impl<T: Future> Finished<AwaitItInsideTheBlock> for T {}
impl<T> Finished<JoinItInsideTheBlock> for std::thread::JoinHandle<T> {}
