//! Documents in a narrow terminal.

use gc_print::{Block, Cell, Color, Command, Document, Layout, Renderer};

fn render(columns: usize, block: Block) -> String {
    let mut document = Document::default();
    document.push(block);
    Layout { columns: Some(columns) }.render(&document, &Renderer::default())
}

#[test]
fn the_type_decides_what_is_a_command() {
    let prose = vec!["Why".into(), "kubectl gc has set it to Retain".into()];
    let command = vec!["Fix".into(), Cell::Command(Command::local("journalctl -u kubelet --since today"))];
    assert_eq!(
        render(30, Block::Table("", vec![prose, command])),
        "Why   kubectl gc has set it to\n      Retain\nFix   journalctl -u kubelet --since today\n"
    );
}

#[test]
fn only_a_listing_continues_below() {
    let rows = vec![vec!["configmaps".into(), "one two three".into()]];
    assert_eq!(render(20, Block::Table("", rows.clone())), "configmaps   one two three\n");
    assert_eq!(render(20, Block::Listing("", rows)), "configmaps\n    one two three\n");
}

#[test]
fn cells_are_aligned_by_their_columns() {
    let rows = ["数据库", "café", "a…"].map(|name| vec![name.into(), "x".into()]);
    assert_eq!(render(80, Block::Table("", rows.into())), "数据库   x\ncafé     x\na…       x\n");
    let word = "é".repeat(20);
    let rows = vec![vec!["a".into(), word.as_str().into()]];
    assert_eq!(render(30, Block::Listing("", rows)), format!("a   {word}\n"));
}

#[test]
fn names_and_quoted_text_stay_whole() {
    let text = "see pod/a -n b or `c d e`, not `one two";
    assert_eq!(
        render(4, Block::Heading(text.into(), None)),
        "see\npod/a -n b\nor\n`c d e`,\nnot\n`one\ntwo\n"
    );
}

#[test]
fn control_characters_are_escaped() {
    let text = "a\nb";
    let command = Command::kubectl("get").word(text);
    for block in [
        Block::Heading(text.into(), Some(Color::Red)),
        Block::Question(text.into()),
        Block::Command(String::new(), command.clone()),
        Block::Table("", vec![vec![text.into(), Cell::IndentedCommand(command)]]),
    ] {
        assert_eq!(render(80, block).lines().count(), 1);
    }
}

#[test]
fn indented_cells_keep_their_indentation() {
    let rows = vec![vec!["A".into(), "  the passwords and the keys in Secrets".into()]];
    assert_eq!(render(30, Block::Table("", rows)), "A     the passwords and the\n      keys in Secrets\n");
}

#[test]
fn commands_after_a_label_stay_whole() {
    let block = Block::Command("To keep:  ".into(), Command::plugin("held keep KEY"));
    assert_eq!(render(20, block), "To keep:  kubectl gc held keep KEY\n");
}
