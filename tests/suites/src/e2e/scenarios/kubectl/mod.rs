//! Compares the plugin with kubectl: what kubectl accepts, the plugin accepts, and it means the same.
//!
//! Each [`row::Row`] of the tables is typed into both programs. A row says what kubectl must do, so that it cannot pass
//! because both programs fail. The plugin must do the same, unless the row gives a reason for a difference.

mod lab;
mod objects;
mod programs;
mod proxies;
mod relay;
mod row;
mod shell;
mod tables;
mod users;
mod verdict;

pub use programs::Programs;
pub use tables::{TABLES, Table};

use crate::support::failure::{Result, ensure};
use crate::support::flags::E2e;
use crate::support::interrupt;
use crate::support::skip::skip;
use crate::support::suite::{self, Tally};
use lab::Lab;
use row::Row;

/// Runs each table as one test.
pub fn run(flags: &E2e, tables: &[&Table], tally: &mut Tally) -> Result<()> {
    let is_chosen = |row: &&Row| flags.row.is_empty() || flags.row.iter().any(|part| row.name.contains(part));
    let has_rows = tables.iter().flat_map(|table| table.rows).any(|row| is_chosen(&row));
    ensure(has_rows, || format!("--row {}: no row has this name", flags.row.join(",")))?;
    let lab = Lab::start(flags)?;
    for table in tables {
        let rows: Vec<&Row> = table.rows.iter().filter(is_chosen).collect();
        if !rows.is_empty() {
            tally.add(suite::run(table.name, || run_rows(&lab, table.name, &rows)));
        }
        interrupt::check()?;
    }
    Ok(())
}

/// Runs all rows, also after one has failed.
fn run_rows(lab: &Lab, table: &str, rows: &[&Row]) -> Result<String> {
    let (mut count, mut failures) = (0, Vec::new());
    for (index, row) in rows.iter().enumerate() {
        if let Some(need) = lab.unmet_need(row.place) {
            skip(need, &format!("{table}: {}", row.name))?;
            continue;
        }
        count += 1;
        failures.extend(verdict::describe_failure(row, &lab.run(&format!("{table}-{index}"), row)?));
    }
    ensure(failures.is_empty(), || format!("{} of {count} rows\n{}", failures.len(), failures.concat()))?;
    Ok(format!("{count} rows"))
}
