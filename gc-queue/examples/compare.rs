//! Prints the nanoseconds per item for one cell of the README's table. `compare/workload.go` does the same in Go.
//!
//! Usage: `compare backlog|stream|priorities WORKERS ITEMS ROUNDS`

use std::error::Error;
use std::sync::Barrier;
use std::time::Instant;

use gc_queue::{AddOptions, Queue};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Workload {
    /// The workers begin when all items are in the queue.
    Backlog,
    /// The workers take items while they are added.
    Stream,
    /// A backlog with three priorities.
    Priorities,
}

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [workload, workers, items, rounds] = arguments.as_slice() else {
        return Err("usage: compare backlog|stream|priorities WORKERS ITEMS ROUNDS".into());
    };
    let workload = match workload.as_str() {
        "backlog" => Workload::Backlog,
        "stream" => Workload::Stream,
        "priorities" => Workload::Priorities,
        other => return Err(format!("no workload is named {other}").into()),
    };
    let workers: usize = workers.parse()?;
    let items: usize = items.parse()?;
    let rounds: usize = rounds.parse()?;
    if items.checked_rem(workers) != Some(0) {
        return Err("ITEMS must be a multiple of WORKERS".into());
    }
    let start = Instant::now();
    run(workload, workers, items, rounds);
    println!("{:.0}", start.elapsed().as_nanos() as f64 / (items * rounds) as f64);
    Ok(())
}

fn run(workload: Workload, workers: usize, items: usize, rounds: usize) {
    let queue: Queue<u128> = Queue::default();
    let barrier = Barrier::new(workers + 1);
    std::thread::scope(|scope| {
        for _ in 0..workers {
            scope.spawn(|| work(&queue, &barrier, items / workers, rounds));
        }
        for _ in 0..rounds {
            if workload == Workload::Stream {
                barrier.wait();
            }
            for number in 0..items {
                let priority = if workload == Workload::Priorities { (number % 3) as i32 - 1 } else { 0 };
                queue.add_with(item(number), AddOptions { priority, ..AddOptions::default() });
            }
            if workload != Workload::Stream {
                barrier.wait();
            }
            barrier.wait();
        }
    });
}

fn work(queue: &Queue<u128>, barrier: &Barrier, share: usize, rounds: usize) {
    for _ in 0..rounds {
        barrier.wait();
        for guard in std::iter::from_fn(|| queue.get()).take(share) {
            guard.finish_ok();
        }
        barrier.wait();
    }
}

/// Items look random, like UIDs, so that no queue benefits from their order.
fn item(number: usize) -> u128 {
    (number as u128 + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835)
}
