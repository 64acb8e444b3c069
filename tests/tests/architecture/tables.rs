//! Reads the tables of the documentation.

use crate::tree::read;

/// The text between this heading and the next one.
pub fn section(file: &str, heading: &str) -> String {
    let page = read(file);
    let (_, rest) = page.split_once(&format!("\n## {heading}\n")).expect(heading);
    rest.split("\n## ").next().unwrap().to_owned()
}

/// The cells of each row of the first table after this heading.
pub fn table_of(file: &str, heading: &str) -> Vec<Vec<String>> {
    tables(&section(file, heading)).swap_remove(0)
}

/// The cells of each row of each table in `text`, without the headers.
pub fn tables(text: &str) -> Vec<Vec<Vec<String>>> {
    let mut tables = Vec::new();
    for rest in text.split("\n|---").skip(1) {
        let rows = rest.lines().skip(1).take_while(|line| line.starts_with('|'));
        tables.push(rows.map(cells).collect());
    }
    tables
}

fn cells(row: &str) -> Vec<String> {
    row.trim_matches('|').split('|').map(|cell| cell.trim().to_owned()).collect()
}
