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
	held       []link
	cause, fix string
}

type findings []finding

func (f *findings) add(object string, held []link, cause, fix string) {
	for i := range *f {
		if it := &(*f)[i]; it.cause == cause && it.fix == fix && chainText(it.held) == chainText(held) {
			if !hasEntry(it.objects, object) {
				it.objects = append(it.objects, object)
			}
			return
		}
	}
	*f = append(*f, finding{[]string{object}, held, cause, fix})
}

func chainText(chain []link) string {
	names := make([]string, len(chain))
	for i, it := range chain {
		names[i] = it.object.String() + it.how
	}
	return strings.Join(names, ", which holds ")
}

// omitted returns the objects that the text of the findings neither names nor counts.
func (f findings) omitted(objects []*object) []*object {
	isShown := map[string]bool{}
	for i := 0; i < len(f) && i < findingsShown; i++ {
		for _, name := range f[i].objects {
			isShown[name] = true
		}
		for _, it := range f[i].held {
			isShown[it.object.String()] = true
		}
	}
	var omitted []*object
	for _, o := range objects {
		if !isShown[o.String()] {
			omitted = append(omitted, o)
		}
	}
	return omitted
}

// text returns the failure message. It accounts for each of the objects that the headline counts. Gaps are what could not
// be read.
func (f findings) text(headline string, gaps []string, counted ...*object) string {
	lines := []string{headline}
	for i, it := range f {
		if i == findingsShown {
			lines = append(lines, "", fmt.Sprintf("%d more causes are not shown.", len(f)-i))
			break
		}
		lines = append(lines, "", shortList(it.objects))
		if len(it.held) > 0 {
			lines = append(lines, "  Holds   "+chainText(it.held))
		}
		lines = append(lines, "  Cause   "+it.cause, "  Fix     "+it.fix)
	}
	if omitted := f.omitted(counted); len(omitted) == len(counted) && len(omitted) > 0 {
		lines = append(lines, "", "Left: "+namesOf(omitted))
	} else if len(omitted) > 0 {
		lines = append(lines, "", fmt.Sprintf("and %d more: %s", len(omitted), namesOf(omitted)))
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
