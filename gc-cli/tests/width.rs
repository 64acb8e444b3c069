//! The output in a narrow terminal.

use gc_cli::Terminal;

use crate::world::{kubeconfig, start};

/// Only a command or a single name may be wider than the terminal.
pub fn check(text: &str, columns: usize) {
    for line in text.lines().filter(|line| columns < line.chars().count()) {
        let is_one_name = !line.trim().replace(" -n ", "").contains(' ');
        assert!(is_one_name || line.trim().starts_with("kubectl "), "{line}\n\n{text}");
    }
}

#[test]
fn prose_wraps_and_commands_stay_whole() {
    let (front, _) =
        start("cm/a @shop finalizers=[finalizer.acme.cert-manager.io]\ndelete cm/a @shop\nforbidden secrets");
    let file = kubeconfig(&front);
    let run = |command: &str, columns| {
        let args = format!("kubectl-gc {command} --kubeconfig {}", file.display());
        let mut out = Vec::new();
        let mut err = Vec::new();
        gc_cli::run(
            args.split(' ').map(Into::into),
            Terminal { columns, ..Terminal::default() },
            &mut out,
            &mut err,
        );
        String::from_utf8([out, err].concat()).unwrap()
    };
    for command in ["why cm/a", "stuck -o wide", "restore ns shop"] {
        let piped = run(command, None);
        let narrow = run(command, Some(50));
        check(&narrow, 50);
        assert!(piped.split_whitespace().eq(narrow.split_whitespace()), "{narrow}");
        let advice = piped.lines().find_map(|line| Some(&line[line.find("kubectl gc ")?..])).expect(&piped);
        assert!(narrow.contains(advice), "{narrow}");
    }
}
