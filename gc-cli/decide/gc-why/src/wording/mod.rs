//! All English and all commands. Nothing here decides anything, and nothing else reads what this writes.

mod brief;
mod causes;
mod collected;
mod command;
mod data;
mod evidence;
mod json;
mod names;
mod page;
mod row;
mod section;
mod standing;
mod steps;
mod text;
mod volumes;

pub use command::Style;
pub use volumes::command_to_free_all;
