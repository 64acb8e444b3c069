//! How the graph's arrays grow.

use std::ops::{Index, IndexMut};

/// The number of values in a full page. A page of nodes takes 208 KiB.
const PAGE_LEN: usize = 4_096;

/// An array that grows by pages. A `Vec` would move to ever larger blocks, and an allocator such as dlmalloc keeps the
/// outgrown ones resident.
#[derive(Clone, Debug, Default)]
pub(crate) struct Pages<T> {
    /// All pages but the last are full, and none is empty.
    pages: Vec<Vec<T>>,
}

impl<T> Pages<T> {
    pub(crate) fn len(&self) -> usize {
        self.pages.last().map_or(0, |last| (self.pages.len() - 1) * PAGE_LEN + last.len())
    }

    pub(crate) fn capacity(&self) -> usize {
        self.pages.last().map_or(0, |last| (self.pages.len() - 1) * PAGE_LEN + last.capacity())
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.capacity() * size_of::<T>() + self.pages.capacity() * size_of::<Vec<T>>()
    }

    pub(crate) fn push(&mut self, value: T) {
        let len = self.len();
        let Some(last) = self.pages.last_mut().filter(|last| last.len() < PAGE_LEN) else {
            let mut page = Vec::with_capacity(growth(len).min(PAGE_LEN));
            page.push(value);
            return self.pages.push(page);
        };
        if last.len() == last.capacity() {
            last.reserve_exact(growth(len).min(PAGE_LEN - last.len()));
        }
        last.push(value);
    }

    pub(crate) fn get(&self, index: usize) -> Option<&T> {
        self.pages.get(index / PAGE_LEN)?.get(index % PAGE_LEN)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &T> {
        self.pages.iter().flatten()
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.pages.iter_mut().flatten()
    }

    /// Keeps the order of the remaining values, and leaves no unused capacity.
    pub(crate) fn retain(&mut self, is_kept: impl Fn(&T) -> bool) {
        for value in std::mem::take(&mut self.pages).into_iter().flatten().filter(is_kept) {
            self.push(value);
        }
        if let Some(last) = self.pages.last_mut() {
            last.shrink_to_fit();
        }
    }
}

impl<T> Index<usize> for Pages<T> {
    type Output = T;

    fn index(&self, index: usize) -> &T {
        &self.pages[index / PAGE_LEN][index % PAGE_LEN]
    }
}

impl<T> IndexMut<usize> for Pages<T> {
    fn index_mut(&mut self, index: usize) -> &mut T {
        &mut self.pages[index / PAGE_LEN][index % PAGE_LEN]
    }
}

/// Ensures capacity for `more` additional values.
pub(crate) fn reserve_one_eighth<T>(vec: &mut Vec<T>, more: usize) {
    if vec.capacity() - vec.len() < more {
        vec.reserve_exact(more.max(growth(vec.len())));
    }
}

/// By how many values a full array grows. Doubling would leave up to half of the largest arrays unused.
fn growth(len: usize) -> usize {
    (len / 8).max(64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_keep_their_order_across_pages() {
        let mut pages = Pages::default();
        let mut expected: Vec<usize> = (0..3 * PAGE_LEN + 5).collect();
        expected.iter().for_each(|value| pages.push(*value));
        assert!(expected.iter().all(|index| pages[*index] == *index));
        assert!(expected.iter().all(|index| pages.get(*index) == Some(index)));
        assert_eq!(pages.get(expected.len()), None);
        assert!(pages.capacity() <= pages.len() + pages.len() / 8);

        pages.retain(|value| value % 3 != 0);
        expected.retain(|value| value % 3 != 0);
        assert!(pages.iter().eq(&expected));
        assert_eq!((pages.len(), pages.capacity()), (expected.len(), expected.len()));
        assert_eq!(pages[PAGE_LEN], expected[PAGE_LEN]);
    }
}
