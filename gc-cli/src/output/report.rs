//! Holds back the output of a command until it is known whether the answer is complete, and decides the exit status.

use std::io::{self, ErrorKind, Write};

use gc_print::{Block, Cell, Command, Document};
use serde_json::{Value, json};

use crate::args::Format;
use crate::output::coverage::Coverage;
use crate::output::failure::{Failure, Kind};
use crate::output::finding::{Finding, Topic};
use crate::output::json;
use crate::output::style::Style;
use crate::output::text::and_more;

/// The output of a command. It holds paragraphs, tables and commands, and the results of [`Report::add`].
pub(crate) struct Report<'a> {
    pub(crate) format: Format,
    /// Whether the results form one document with the field `items`, however many there are.
    pub(crate) has_items: bool,
    pub(crate) style: &'a Style,
    out: &'a mut dyn Write,
    err: &'a mut dyn Write,
    text: Document,
    has_printed: bool,
    results: Vec<Value>,
    warnings: Vec<String>,
    /// What the command ends with.
    findings: Vec<Finding>,
    /// The errors that did not end the command.
    errors: Vec<Failure>,
    /// The failed requests that the user was last told about.
    told_failures: Option<String>,
    told_footer: Vec<String>,
}

impl<'a> Report<'a> {
    pub(crate) fn new(
        format: Format,
        style: &'a Style,
        out: &'a mut dyn Write,
        err: &'a mut dyn Write,
    ) -> Report<'a> {
        let (text, results, warnings, errors) = Default::default();
        Report {
            format,
            has_items: false,
            has_printed: false,
            style,
            out,
            err,
            text,
            results,
            warnings,
            errors,
            findings: Vec::new(),
            told_failures: None,
            told_footer: Vec::new(),
        }
    }

    /// Adds a result for `-o json`, `yaml` or `name`.
    pub(crate) fn add(&mut self, fields: Value) {
        self.results.push(fields);
    }

    /// Separates the text about the next object from earlier text.
    pub(crate) fn separate(&mut self) {
        if !self.text.is_empty() {
            self.blank();
        }
    }

    pub(crate) fn push(&mut self, block: Block) {
        self.text.push(block);
    }

    pub(crate) fn append(&mut self, document: Document) {
        self.text.append(document);
    }

    /// Writes an empty line, even at the start.
    pub(crate) fn blank(&mut self) {
        self.push(Block::EmptyLine);
    }

    /// Writes text after an empty line.
    pub(crate) fn paragraph(&mut self, text: &str) {
        self.blank();
        self.hanging("", "  ", text);
    }

    /// Writes text whose lines all begin with `indent`.
    pub(crate) fn lines(&mut self, indent: &str, text: &str) {
        self.hanging(indent, indent, text);
    }

    /// Writes text whose first line begins with `first`, and the others with `rest`.
    pub(crate) fn hanging(&mut self, first: &str, rest: &str, text: &str) {
        self.text.paragraph(first, rest, text);
    }

    /// Writes a command after an indentation or a label.
    pub(crate) fn command(&mut self, start: &str, command: Command) {
        self.push(Block::Command(start.into(), command));
    }

    /// Writes a [`Block::Table`] without commands.
    pub(crate) fn table(&mut self, indent: &'static str, rows: &[Vec<String>]) {
        self.push(Block::Table(indent, cells(rows)));
    }

    /// Writes a [`Block::Listing`].
    pub(crate) fn listing(&mut self, indent: &'static str, rows: &[Vec<String>]) {
        self.push(Block::Listing(indent, cells(rows)));
    }

    /// Adds output for programs, which is neither escaped nor broken into lines.
    pub(crate) fn verbatim(
        &mut self,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut bytes = Vec::new();
        write(&mut bytes)?;
        self.push(Block::Verbatim(String::from_utf8_lossy_owned(bytes)));
        Ok(())
    }

    /// Tells the user something that they need in any format, and the command that goes with it.
    pub(crate) fn advise(&mut self, text: &str, command: Command) {
        self.empty_line();
        self.show("", &Finding::new(Topic::Todo, text).with([command]));
    }

    /// Tells the user something that they need in any format.
    pub(crate) fn tell(&mut self, text: &str) {
        self.empty_line();
        self.show("", &Finding::new(Topic::Note, text));
    }

    /// Like [`Report::tell`], for something that cannot change the user's next step. Text has it only with `-v`.
    pub(crate) fn detail(&mut self, text: &str) {
        if self.style.is_verbose || self.format != Format::Text {
            self.tell(text);
        }
    }

    pub(crate) fn empty_line(&mut self) {
        let follows_text = match self.text.blocks() {
            [] => self.has_printed,
            [Block::EmptyLine] => false,
            _ => true,
        };
        if self.format == Format::Text && follows_text {
            self.blank();
        }
    }

    /// Writes a finding that cannot wait for the end.
    pub(crate) fn show(&mut self, indent: &str, finding: &Finding) {
        match self.format {
            Format::Text => self.append(finding.to_document(indent)),
            _ => self.warn(finding.to_line(&self.style.renderer)),
        }
    }

    /// Keeps a finding for the end. Findings with the same text become one.
    pub(crate) fn conclude(&mut self, finding: Finding) {
        match self.findings.iter_mut().find(|other| other.text == finding.text) {
            Some(other) => finding.commands.into_iter().for_each(|it| it.add_to(&mut other.commands)),
            None => self.findings.push(finding),
        }
    }

    /// Keeps a step that is left to the user for the end.
    pub(crate) fn todo(&mut self, text: &str, command: Command) {
        self.conclude(Finding::new(Topic::Todo, text).with([command]));
    }

    /// Returns whether one needs attention.
    fn show_findings(&mut self) -> bool {
        let mut findings = std::mem::take(&mut self.findings);
        findings.sort_by_key(|finding| finding.topic);
        for paragraph in findings.chunk_by(|first, next| first.topic == next.topic) {
            self.empty_line();
            paragraph.iter().for_each(|finding| self.show("", finding));
        }
        if let Some(result) = self.results.last_mut().filter(|_| !findings.is_empty()) {
            result["findings"] = findings.iter().map(|it| it.to_json(&self.style.renderer)).collect();
        }
        findings.iter().any(Finding::needs_attention)
    }

    /// Removes the empty lines at the end of the text.
    pub(crate) fn trim_end(&mut self) {
        self.text.trim_end();
    }

    pub(crate) fn warn(&mut self, warning: String) {
        if !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }

    /// Records an error about one of several objects. The command can continue, but does not succeed.
    pub(crate) fn fail(&mut self, failure: Failure) {
        self.errors.push(failure);
    }

    /// The sentences about what was not read, without those that the user has seen.
    pub(crate) fn new_footer(&mut self, cluster: &dyn Coverage) -> Vec<String> {
        let mut lines = cluster.footer(self.style);
        lines.retain(|line| !self.told_footer.contains(line));
        self.told_footer.extend_from_slice(&lines);
        lines
    }

    pub(crate) fn has_failed(&self) -> bool {
        !self.errors.is_empty()
    }

    /// Prints the warnings and the text so far. If requests have failed, the first line says so.
    pub(crate) fn print(&mut self, cluster: &dyn Coverage) -> io::Result<()> {
        let failures = describe_failures(cluster, self.style);
        if let Some(failures) = failures.as_ref().filter(|_| failures != self.told_failures) {
            let line =
                self.style.layout.fill("", "  ", &format!("This answer is incomplete, because {failures}"));
            // In text, the line must reach whoever reads the answer. Other formats have to stay parsable.
            if self.format == Format::Text && !self.text.is_empty() {
                writeln!(self.out, "{line}\n")?;
            } else {
                let _ = writeln!(self.err, "{line}");
            }
        }
        self.told_failures = failures;
        // Ignore errors of the standard error, because there is nowhere left to report them.
        for warning in self.warnings.drain(..) {
            let _ = writeln!(self.err, "{}", self.style.layout.fill("Warning: ", "  ", &warning));
        }
        // All text passes here, so no command has to know the width.
        let text = std::mem::take(&mut self.text);
        self.has_printed |= !text.is_empty();
        self.out.write_all(self.style.layout.render(&text, &self.style.renderer).as_bytes())?;
        self.out.flush()
    }

    /// Like [`Report::print`], for a command whose exit status stays that of the answer if the reader has seen enough.
    pub(crate) fn print_early(&mut self, cluster: &dyn Coverage) -> io::Result<()> {
        match self.print(cluster) {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
            printed => printed,
        }
    }

    /// Prints the rest of the output, and returns the exit status. `result` is whether the command has found something
    /// that needs attention.
    pub(crate) fn finish(mut self, cluster: &dyn Coverage, result: Result<bool, Failure>) -> u8 {
        let has_ended = result.is_ok();
        let needs_attention = result.unwrap_or_else(|failure| {
            self.fail(failure);
            false
        });
        let needs_attention = self.show_findings() || needs_attention;
        let has_answer = has_ended && !(self.has_failed() && self.text.is_empty() && self.results.is_empty());
        if self.errors.iter().any(|it| it.kind == Kind::Incomplete) {
            self.told_failures = describe_failures(cluster, self.style);
        }
        let formatted = if has_answer { self.format_results(cluster) } else { Ok(()) };
        match formatted.and_then(|()| self.print(cluster)) {
            // The reader has seen enough, as in `kubectl gc stuck | head`. The status is still that of the answer.
            Err(error) if error.kind() == ErrorKind::BrokenPipe => {}
            Err(error) => self.fail(error.into()),
            Ok(()) => {}
        }
        if has_answer && !matches!(self.format, Format::Json | Format::Yaml) {
            for line in self.new_footer(cluster) {
                let _ = writeln!(self.err, "\n{}", self.style.layout.fill("", "  ", &line));
            }
        }
        // An error (1) takes precedence over a refusal (3).
        match self.errors.iter().map(|failure| print_failure(failure, self.style, self.err)).min() {
            Some(status) => status,
            None if needs_attention => 2,
            None => u8::from(!cluster.failures().is_empty()),
        }
    }

    fn format_results(&mut self, cluster: &dyn Coverage) -> io::Result<()> {
        let mut results = std::mem::take(&mut self.results);
        if self.has_items && self.format != Format::Text {
            results = vec![json!({"items": results})];
        }
        let format = self.format;
        results
            .into_iter()
            .try_for_each(|fields| self.verbatim(|out| json::write(cluster, format, fields, out)))
    }
}

fn cells(rows: &[Vec<String>]) -> Vec<Vec<Cell>> {
    rows.iter().map(|row| row.iter().cloned().map(Cell::Text).collect()).collect()
}

/// Prints an error, and returns its exit status.
pub(crate) fn print_failure(failure: &Failure, style: &Style, err: &mut dyn Write) -> u8 {
    if failure.kind == Kind::AwaitsChoice {
        return 1;
    }
    let mut document = Document::default();
    match failure.command.as_deref() {
        Some(command) => document.push(Block::Instruction(failure.line(), command.clone())),
        None => document.paragraph("", "  ", &failure.line()),
    }
    let _ = err.write_all(style.layout.render(&document, &style.renderer).as_bytes());
    if failure.kind == Kind::Refused { 3 } else { 1 }
}

/// Says in one line which requests have failed, and why. Returns `None` if none has.
pub(crate) fn describe_failures(cluster: &dyn Coverage, style: &Style) -> Option<String> {
    let failures = cluster.failures();
    let shown = failures.len().min(style.shown_max());
    let named: Vec<String> =
        failures.iter().take(shown).map(|(what, reason)| format!("{what} ({reason})")).collect();
    (!failures.is_empty())
        .then(|| format!("requests failed for {}", and_more(named.join(", "), failures.len() - shown)))
}
