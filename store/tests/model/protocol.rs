//! The states of the model and the steps between them.

mod owner;
mod store;

/// Rows per bucket.
pub(crate) const BUCKET: u8 = 2;
/// Number of buckets. The log has at most six rows.
const BUCKETS: usize = 3;
const ROWS: usize = BUCKETS * BUCKET as usize;
const OWNERS: usize = 2;
/// Messages per writer: three and two. Five rows roll over twice.
const SENDS: [u8; 2] = [3, 2];
/// Most requests in progress; further ones are lost.
const UNDER_WAY: usize = 4;
/// The highest epoch that can be claimed.
const EPOCHS: u8 = 6;

/// The correct protocol, and variants with a bug.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Variant {
    Protocol,
    /// The append is conditional on the epoch only, and the store puts it after the last row.
    NoLastSeqCondition,
    /// A new owner does not read the writers' counters.
    NoDedupRecovery,
    /// After an unknown outcome, newly queued messages are sent with the same id.
    ChangedBatch,
    /// A missing response counts as success.
    AckOnTimeout,
    /// The owner reads the epoch, and then writes without a condition.
    PlainWrite,
    /// A claim writes its epoch without a condition.
    PlainClaim,
    /// An unknown writer may start with any counter.
    StartsAnywhere,
    /// A refused message uses up its counter.
    RefusalConsumes,
}

/// Must hold in every state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Invariant {
    RowsNeverChange,
    NoHole,
    StoredOnce,
    InOrder,
    EpochsNeverFall,
    AcknowledgedIsStored,
    OneAcknowledgedPlace,
    OneOwnerAnEpoch,
    NothingImpossibleIsAnswered,
}

/// How often special cases occurred, to be sure that the steps reach them.
#[derive(Debug, Default)]
pub(crate) struct Seen {
    pub(crate) fenced: u64,
    pub(crate) resolved: u64,
    pub(crate) rolled_over: u64,
    pub(crate) lost_claims: u64,
    pub(crate) duplicates: u64,
    pub(crate) refused: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Send {
    writer: u8,
    n: u8,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Row {
    epoch: u8,
    send: Send,
}

/// Identifies a request by its owner and number, like the nonces and write ids of the product.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Id {
    owner: u8,
    count: u8,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct BucketHeader {
    epoch: u8,
    last: u8,
    owner: Id,
    write: Id,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum Write {
    Create { bucket: u8, epoch: u8, last: u8 },
    TakeOver { bucket: u8, expected_epoch: u8, expected_last: Option<u8>, epoch: u8 },
    Append { bucket: u8, epoch: u8, expected_last: u8, rows: Vec<Send> },
}

/// A request on its way to the store.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Request {
    id: Id,
    write: Write,
    /// How often it may still take effect.
    runs: u8,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Pending {
    id: Id,
    rows: Vec<Send>,
    /// An attempt had no response.
    unknown: bool,
    /// The next bucket must be created first.
    rolling: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Active {
    bucket: u8,
    epoch: u8,
    last: u8,
    /// Counter and position of each writer's newest message in the log.
    marks: [(u8, u8); SENDS.len()],
    pending: Option<Pending>,
    queue: Vec<Send>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum Phase {
    Idle,
    /// Waits for a response. Requests since `first` belong to this claim.
    Claiming {
        first: u8,
    },
    /// Has raised the epoch. Knows the last row if that was part of the condition.
    Won {
        bucket: u8,
        epoch: u8,
        last: Option<u8>,
        first: u8,
    },
    Active(Active),
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Owner {
    phase: Phase,
    requests: u8,
}

/// The state of the whole system.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct State {
    buckets: [Option<BucketHeader>; BUCKETS],
    rows: [Option<Row>; ROWS],
    owners: [Owner; OWNERS],
    under_way: Vec<Request>,
    /// How often each message was submitted, and may still be.
    submitted: [[u8; 3]; SENDS.len()],
    submits: u8,
    /// The acknowledged position of each message.
    told: [[Option<u8>; 3]; SENDS.len()],
    /// Epochs in which an owner was active.
    served: [bool; EPOCHS as usize + 1],
    crashes: u8,
}

/// A step of the system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    /// An owner reads the head and tries to claim the room. With `exact`, the last row is part of the condition.
    Look {
        owner: usize,
        exact: bool,
    },
    /// A new owner reads the state of the room.
    Recover {
        owner: usize,
    },
    Submit {
        owner: usize,
        writer: u8,
        n: u8,
    },
    /// An owner creates an append from the queued messages.
    Begin {
        owner: usize,
    },
    Timeout {
        owner: usize,
        exact: bool,
    },
    /// A request takes effect, and its owner may receive the response.
    Run {
        request: usize,
        answered: bool,
    },
    /// A request certainly has no effect.
    Refuse {
        request: usize,
    },
    Lose {
        request: usize,
    },
    Crash {
        owner: usize,
    },
}

type Next = Result<State, Invariant>;

impl State {
    /// An empty store and two idle owners. Each message may be submitted `submits` times.
    pub(crate) fn start(submits: u8) -> Self {
        let idle = Owner { phase: Phase::Idle, requests: 0 };
        Self {
            buckets: [None; BUCKETS],
            rows: [None; ROWS],
            owners: [idle.clone(), idle],
            under_way: Vec::new(),
            submitted: [[0; 3]; SENDS.len()],
            submits,
            told: [[None; 3]; SENDS.len()],
            served: [false; EPOCHS as usize + 1],
            crashes: 2,
        }
    }

    pub(crate) fn all_told(&self) -> bool {
        SENDS.iter().zip(&self.told).all(|(sends, told)| told[..*sends as usize].iter().all(Option::is_some))
    }

    /// All possible next steps.
    pub(crate) fn steps(&self) -> Vec<Step> {
        let mut steps = Vec::new();
        for (owner, state) in self.owners.iter().enumerate() {
            self.steps_of(owner, &state.phase, &mut steps);
        }
        for request in 0..self.under_way.len() {
            steps.extend([true, false].map(|answered| Step::Run { request, answered }));
            steps.push(Step::Lose { request });
            if self.may_refuse(request) {
                steps.push(Step::Refuse { request });
            }
        }
        steps
    }

    fn steps_of(&self, owner: usize, phase: &Phase, steps: &mut Vec<Step>) {
        match phase {
            Phase::Idle if self.may_claim() => {
                steps.extend([true, false].map(|exact| Step::Look { owner, exact }));
            }
            Phase::Idle => {}
            Phase::Claiming { .. } => {
                steps.extend([true, false].map(|exact| Step::Timeout { owner, exact }));
            }
            Phase::Won { .. } => steps.push(Step::Recover { owner }),
            Phase::Active(active) => {
                for (writer, sends) in (0u8..).zip(SENDS) {
                    let may = |n: &u8| self.may_submit(writer, *n);
                    steps.extend((1..=sends).filter(may).map(|n| Step::Submit { owner, writer, n }));
                }
                match active.pending {
                    Some(_) => steps.push(Step::Timeout { owner, exact: true }),
                    None if !active.queue.is_empty() => steps.push(Step::Begin { owner }),
                    None => {}
                }
            }
        }
        if self.crashes > 0 && *phase != Phase::Idle {
            steps.push(Step::Crash { owner });
        }
    }

    fn may_claim(&self) -> bool {
        self.buckets.iter().flatten().all(|header| header.epoch < EPOCHS)
    }

    /// A client submits its messages in order, and may repeat each one even after a response, which may be lost.
    fn may_submit(&self, writer: u8, n: u8) -> bool {
        let submitted = &self.submitted[writer as usize];
        let place = n as usize - 1;
        submitted[place] < self.submits && (place == 0 || submitted[place - 1] > 0)
    }

    /// A definite refusal only counts for the first attempt.
    fn may_refuse(&self, request: usize) -> bool {
        let Request { id, write, runs } = &self.under_way[request];
        let waiting = match &self.owners[id.owner as usize].phase {
            Phase::Active(Active { pending: Some(pending), .. }) => {
                let awaited = pending.rolling == matches!(write, Write::Create { .. });
                pending.id == *id && awaited && !pending.unknown
            }
            _ => false,
        };
        waiting && *runs == 2
    }

    /// The state after a step.
    pub(crate) fn after(&self, step: Step, variant: Variant, seen: &mut Seen) -> Next {
        let mut next = self.clone();
        let taken = next.take(step, variant, seen);
        next.check()?;
        taken.map(|()| next)
    }

    fn take(&mut self, step: Step, variant: Variant, seen: &mut Seen) -> Result<(), Invariant> {
        match step {
            Step::Look { owner, exact } => {
                let first = self.owners[owner].requests;
                self.look(owner, first, exact)
            }
            Step::Recover { owner } => self.recover(owner, variant),
            Step::Submit { owner, writer, n } => self.submit(owner, Send { writer, n }, variant, seen),
            Step::Begin { owner } => self.begin(owner, variant),
            Step::Timeout { owner, exact } => self.timeout(owner, exact, variant),
            Step::Run { request, answered } => self.run(request, answered, variant, seen),
            Step::Refuse { request } => {
                seen.refused += 1;
                let request = self.under_way.remove(request);
                self.refused(request.id.owner as usize, variant);
                Ok(())
            }
            Step::Lose { request } => {
                self.under_way.remove(request);
                Ok(())
            }
            Step::Crash { owner } => {
                self.crashes -= 1;
                self.owners[owner].phase = Phase::Idle;
                Ok(())
            }
        }
    }

    fn request(&mut self, id: Id, write: Write) {
        // A retry is the same request.
        if let Some(same) = self.under_way.iter_mut().find(|other| other.id == id && other.write == write) {
            same.runs = 2;
        } else if self.under_way.len() < UNDER_WAY {
            self.under_way.push(Request { id, write, runs: 2 });
        }
    }

    fn fresh_id(&mut self, owner: usize) -> Id {
        self.owners[owner].requests += 1;
        Id { owner: owner as u8, count: self.owners[owner].requests }
    }

    fn newest(&self) -> Option<(u8, BucketHeader)> {
        (0u8..).zip(self.buckets).filter_map(|(bucket, header)| Some((bucket, header?))).last()
    }
}
