//! The timer and its signal handler.
//!
//! The handler interrupts any code, also the allocator and the holders of locks. So it must not allocate, wait or panic.

use std::{
    ffi::{c_int, c_void},
    io, ptr,
    time::Duration,
};

use crate::{RECORDING, Recording, buffer::NAME_BYTES};

/// Calls of a stack that are recorded, from the innermost on.
const MAX_DEPTH: usize = 128;

/// Handles `SIGPROF` from now on. The handler is never removed: a signal that is still pending would end the process.
pub(crate) fn install_handler() -> io::Result<()> {
    if !cfg!(any(target_arch = "x86_64", target_arch = "aarch64")) {
        return Err(io::Error::new(io::ErrorKind::Unsupported, "this kind of processor is not supported"));
    }
    // The unwinder initialises itself at its first use, which must not happen in the handler.
    backtrace::trace(|_| true);
    let handler: extern "C" fn(c_int, *mut libc::siginfo_t, *mut c_void) = handle_signal;
    // SAFETY: all fields are numbers or optional pointers, for which zero is valid. It is also the empty set of signals.
    let mut action: libc::sigaction = unsafe { std::mem::zeroed() };
    action.sa_sigaction = handler as libc::sighandler_t;
    action.sa_flags = libc::SA_SIGINFO | libc::SA_RESTART;
    // SAFETY: `action` is initialised, and its handler has the signature that `SA_SIGINFO` calls for.
    check(unsafe { libc::sigaction(libc::SIGPROF, &raw const action, ptr::null_mut()) })
}

/// Raises `SIGPROF` after each `interval` of the process's CPU time. Zero stops that.
pub(crate) fn set_timer(interval: Duration) -> io::Result<()> {
    let time = libc::timeval { tv_sec: interval.as_secs() as _, tv_usec: interval.subsec_micros() as _ };
    let timer = libc::itimerval { it_interval: time, it_value: time };
    // SAFETY: `timer` is initialised and only read; the pointer for the old value may be null.
    check(unsafe { libc::setitimer(libc::ITIMER_PROF, &raw const timer, ptr::null_mut()) })
}

/// Returns free heap memory to the system, which glibc would keep. Other threads' allocations may wait for milliseconds.
pub fn release_free_memory() {
    #[cfg(target_env = "gnu")]
    // SAFETY: it has no preconditions, and takes the allocator's locks itself.
    unsafe {
        libc::malloc_trim(0);
    }
}

fn check(result: c_int) -> io::Result<()> {
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

extern "C" fn handle_signal(_: c_int, _: *mut libc::siginfo_t, context: *mut c_void) {
    // SAFETY: the location is valid as long as the thread lives.
    let errno = unsafe { *libc::__errno_location() };
    // SAFETY: with `SA_SIGINFO` the kernel passes the context of the interrupted thread, valid until the handler returns.
    let context = unsafe { context.cast::<libc::ucontext_t>().as_ref() };
    if let (Some(context), Ok(mut recording)) = (context, RECORDING.try_lock())
        && let Some(recording) = &mut *recording
    {
        sample(recording, interrupted_at(context));
    }
    // SAFETY: as above. The interrupted code may be about to read the value.
    unsafe { *libc::__errno_location() = errno };
}

fn sample(recording: &mut Recording, interrupted: usize) {
    if recording.excluded.iter().any(|code| code.contains(&interrupted)) {
        return;
    }
    let (mut addresses, mut depth) = ([interrupted; MAX_DEPTH], 1);
    // The innermost frames are those of the handler.
    let mut is_in_handler = true;
    let record = |frame: &backtrace::Frame| {
        let address = frame.ip().addr();
        if is_in_handler {
            is_in_handler = address != interrupted;
        } else if address != 0 {
            addresses[depth] = address;
            depth += 1;
        }
        depth < MAX_DEPTH
    };
    // SAFETY: Linux's unwinder may run on several threads at once, and this thread is not within it: that code is excluded.
    unsafe { backtrace::trace_unsynchronized(record) };
    let mut thread = [0_u8; NAME_BYTES];
    // SAFETY: the kernel writes at most 16 bytes.
    unsafe { libc::prctl(libc::PR_GET_NAME, thread.as_mut_ptr()) };
    recording.buffer.push(&thread, &addresses[..depth]);
}

#[cfg(target_arch = "x86_64")]
fn interrupted_at(context: &libc::ucontext_t) -> usize {
    context.uc_mcontext.gregs[libc::REG_RIP as usize] as usize
}

#[cfg(target_arch = "aarch64")]
fn interrupted_at(context: &libc::ucontext_t) -> usize {
    context.uc_mcontext.pc as usize
}

/// Never called, because the handler is not installed.
#[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
fn interrupted_at(_: &libc::ucontext_t) -> usize {
    0
}
