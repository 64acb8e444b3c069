package gctest

import (
	"fmt"
	"strings"
	"unicode"
)

const (
	namesShown    = 5
	findingsShown = 10
)

// finding is one cause, with all objects that it concerns.
type finding struct {
	objects []string
	// The objects that wait for these, the nearest first.
	holds      string
	cause, fix string
}

type findings []finding

func (f *findings) add(object, holds, cause, fix string) {
	for i := range *f {
		if it := &(*f)[i]; it.holds == holds && it.cause == cause && it.fix == fix {
			if !hasEntry(it.objects, object) {
				it.objects = append(it.objects, object)
			}
			return
		}
	}
	*f = append(*f, finding{[]string{object}, holds, cause, fix})
}

// text returns the failure message. Gaps are what could not be read.
func (f findings) text(headline string, gaps []string) string {
	lines := []string{headline}
	for i, it := range f {
		if i == findingsShown {
			lines = append(lines, "", fmt.Sprintf("%d more causes are not shown.", len(f)-i))
			break
		}
		lines = append(lines, "", shortList(it.objects))
		if it.holds != "" {
			lines = append(lines, "  Holds   "+it.holds)
		}
		lines = append(lines, "  Cause   "+it.cause, "  Fix     "+it.fix)
	}
	if len(gaps) > 0 {
		lines = append(lines, "", "Not everything could be read:")
	}
	for i, gap := range gaps {
		if i == namesShown {
			lines = append(lines, fmt.Sprintf("  and %d more errors", len(gaps)-i))
			break
		}
		lines = append(lines, "  "+gap)
	}
	for i, line := range lines {
		lines[i] = strings.Map(printable, line)
	}
	return strings.Join(lines, "\n")
}

// printable keeps names and error messages from controlling the terminal.
func printable(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return ' '
}

func shortList(names []string) string {
	if len(names) <= namesShown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:namesShown], ", "), len(names)-namesShown)
}

func namesOf(objects []*object) string {
	names := make([]string, len(objects))
	for i, o := range objects {
		names[i] = o.String()
	}
	return shortList(names)
}
