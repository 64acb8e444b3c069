package gctest

import (
	"encoding/json"
	"regexp"
	"strings"
	"time"
)

var (
	// NAMESPACE/NAME. The domain of a finalizer or an API group has a dot.
	namespacedName = regexp.MustCompile(`(?:^| )([a-z0-9-]+)/[^ ]`)
	namespaceName  = regexp.MustCompile(`^(?:deleted )?namespace ([a-z0-9-]+)`)
)

// logLine is a line of gc-daemon's log. All fields are empty for other lines, such as those of a panic.
type logLine struct {
	Time    time.Time `json:"ts"`
	Level   string    `json:"level"`
	Message string    `json:"msg"`
}

// parseLine reads either format. The level is in lower case.
func parseLine(text string) logLine {
	var line logLine
	if json.Unmarshal([]byte(text), &line) == nil {
		return line
	}
	fields := strings.SplitN(text, " ", 4)
	if len(fields) < 4 || !strings.HasPrefix(fields[2], "gc_") {
		return logLine{}
	}
	// Without a time, a change counts as one before the clean-up.
	logged, _ := time.Parse(time.RFC3339, fields[0])
	return logLine{Time: logged, Level: strings.ToLower(fields[1]), Message: fields[3]}
}

// isAboutOthers tells whether the line names namespaces, and none of these. Without namespaces, it is false.
func (l logLine) isAboutOthers(namespaces []string) bool {
	named := append(namespacedName.FindAllStringSubmatch(l.Message, -1), namespaceName.FindAllStringSubmatch(l.Message, -1)...)
	for _, match := range named {
		if matchesAny(namespaces, match[1]) {
			return false
		}
	}
	return len(namespaces) > 0 && len(named) > 0
}

// canExplainFailure is true for the lines that say why something was not collected.
func (l logLine) canExplainFailure() bool {
	switch l.Level {
	case "", "error":
		return true
	case "warn":
		// envtest's client certificates are valid for a week.
		return !strings.Contains(l.Message, "renew it in the kubeconfig")
	default:
		return strings.Contains(l.Message, "will be tried again") || strings.HasPrefix(l.Message, "would ")
	}
}
