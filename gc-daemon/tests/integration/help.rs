//! Checks the text of `gc-daemon --help` for a terminal that is 100 columns wide.

use clap::CommandFactory as _;
use expect_test::expect_file;
use gc_daemon::flags::Flags;

#[test]
fn r1_help_text_is_up_to_date() {
    let help = Flags::command().term_width(100).render_long_help().to_string();
    let help: String = help.lines().map(|line| format!("{}\n", line.trim_end())).collect();
    expect_file!["../help.txt"].assert_eq(&help);
}
