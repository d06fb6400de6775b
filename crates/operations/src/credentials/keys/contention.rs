//! Servers that start at the same time compete for the same conditional writes, which may then time out.

use std::time::Duration;

use store::StoreError;

const ATTEMPTS: u32 = 5;
const PAUSE: Duration = Duration::from_millis(200);

/// Repeats an idempotent write while its outcome is unknown.
pub(super) async fn until_decided<T, F: Future<Output = Result<T, StoreError>>>(
    write: impl Fn() -> F,
) -> Result<T, StoreError> {
    for _ in 1..ATTEMPTS {
        match write().await {
            Err(StoreError::Unknown(_)) => {}
            decided => return decided,
        }
        tokio::time::sleep(PAUSE).await;
    }
    write().await
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_write_is_repeated_after_at_most_four_timeouts() {
        for (timeouts, expected) in [(0, Some(1)), (4, Some(5)), (5, None)] {
            let calls = Cell::new(0);
            let write = || {
                calls.update(|calls| calls + 1);
                std::future::ready(
                    Some(calls.get())
                        .filter(|calls| *calls > timeouts)
                        .ok_or(StoreError::Unknown("timeout".into())),
                )
            };
            assert_eq!(until_decided(write).await.ok(), expected);
        }
    }
}
