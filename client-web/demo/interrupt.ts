/** Runs `start`. If that fails, or when the process is interrupted, runs `stop` and exits. */
export async function startUntilInterrupted(start: () => Promise<unknown>, stop: () => Promise<void>): Promise<void> {
  async function end(code: number): Promise<never> {
    await stop();
    process.exit(code);
  }

  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    // Vite's own listener would exit before the folder is removed.
    process.removeAllListeners(signal);
    process.on(signal, () => void end(0));
  }

  try {
    await start();
  } catch (error) {
    console.error(error);
    await end(1);
  }
}
