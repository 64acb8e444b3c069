//! Checks that the table in docs/reference.md contains every flag.

use clap::{Arg, CommandFactory as _};
use gc_daemon::flags::Flags;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference.md");
const BEGIN: &str = "<!-- flags: gc-daemon/tests/integration/flag_table.rs checks this table. -->\n";
const END: &str = "<!-- end of flags -->\n";

/// To update the table, run this test with `UPDATE_EXPECT=1`.
#[test]
fn r1_documentation_lists_every_flag_with_its_default() {
    let page = std::fs::read_to_string(PAGE).unwrap();
    let (before, rest) = page.split_once(BEGIN).expect("the page marks where the table begins");
    let (table, after) = rest.split_once(END).expect("the page marks where the table ends");
    let expected = flag_table();
    if std::env::var_os("UPDATE_EXPECT").is_some() {
        std::fs::write(PAGE, format!("{before}{BEGIN}{expected}{END}{after}")).unwrap();
    } else {
        assert_eq!(table, expected, "UPDATE_EXPECT=1 updates the table");
    }
}

/// One row per flag: its names, its default, and the first line of its help text.
fn flag_table() -> String {
    let mut table = "| flag | default | what it sets |\n|---|---|---|\n".to_owned();
    let command = Flags::command();
    let flags = command.get_arguments().filter(|arg| !matches!(arg.get_id().as_str(), "help" | "version"));
    for arg in flags {
        let default: Vec<_> = arg.get_default_values().iter().map(|value| value.to_string_lossy()).collect();
        let default = if default.is_empty() { String::new() } else { format!("`{}`", default.join(",")) };
        let help = arg.get_help().map(ToString::to_string).unwrap_or_default();
        table += &format!("| `{}` | {default} | {help} |\n", spelling(arg));
    }
    table
}

/// The names of the flag with its value, such as `-v N, --v N`.
fn spelling(arg: &Arg) -> String {
    // Skip the default value name (the flag's ID in upper case), which clap assigns even to flags without a value.
    let own = arg.get_id().as_str().to_uppercase();
    let names = arg.get_value_names().unwrap_or_default().iter().filter(|name| **name != own);
    let value: String = names.map(|name| format!(" {name}")).collect();
    let short = arg.get_short().map(|short| format!("-{short}{value}, ")).unwrap_or_default();
    let long = arg.get_long_and_visible_aliases().unwrap_or_default();
    let long: Vec<String> = long.iter().map(|long| format!("--{long}{value}")).collect();
    short + &long.join(", ")
}
