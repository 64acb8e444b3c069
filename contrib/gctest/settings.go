package gctest

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"k8s.io/apimachinery/pkg/util/yaml"
)

// The names in --controllers.
const (
	garbageCollector    = "garbage-collector-controller"
	namespaceController = "namespace-controller"
	claimProtection     = "persistentvolumeclaim-protection-controller"
	volumeProtection    = "persistentvolume-protection-controller"
	nodelessPods        = "nodeless-pod-controller"
)

// currentNames has the controllers that --controllers also accepts under an older name.
var currentNames = map[string]string{
	"garbagecollector":   garbageCollector,
	"namespace":          namespaceController,
	"ttl-after-finished": "ttl-after-finished-controller",
	"pvc-protection":     claimProtection,
	"pv-protection":      volumeProtection,
}

// settings are the user's options and flags, combined with the defaults of gctest.
type settings struct {
	flags []string
	// The entries of --controllers, with current names.
	controllers []string
	// Empty for all namespaces.
	namespaces []string
}

func settingsOf(o options) (settings, error) {
	given := flagValues(o.flags)
	// These would select another API server or hide the health checks.
	for _, name := range []string{"kubeconfig", "context", "metrics-bind-address"} {
		if _, ok := given[name]; ok {
			return settings{}, fmt.Errorf("WithFlags(%q): gctest sets this flag itself; remove it", "--"+name)
		}
	}
	if o.limitsNamespaces && len(listOf(o.namespaces)) == 0 {
		return settings{}, errors.New("WithNamespaces needs at least one name; for all namespaces, remove the option")
	}
	// The command line replaces the values in the file, so a default would replace the user's value.
	values := configValues(given["config"])
	for name, value := range given {
		values[name] = value
	}
	s := settings{namespaces: listOf(values["namespaces"])}
	if o.limitsNamespaces {
		s.namespaces = listOf(append(given["namespaces"], o.namespaces...))
		s.flags = append(s.flags, "--namespaces="+strings.Join(listOf(o.namespaces), ","))
	}

	_, isDryRun := given["dry-run"]
	isDryRun = isDryRun || hasEntry(values["dry-run"], "true")
	s.controllers = currentNamesOf(listOf(values["controllers"]))
	if added := addedControllers(s.controllers, isDryRun, o.deletesNodelessPods); len(added) > 0 {
		s.controllers = append(s.controllers, added...)
		if _, ok := given["controllers"]; !ok {
			added = s.controllers
		}
		// gc-daemon joins the lists of repeated flags.
		s.flags = append(s.flags, "--controllers="+strings.Join(added, ","))
	}

	setDefault := func(name, value string) {
		if _, ok := values[name]; !ok {
			s.flags = append(s.flags, "--"+name+"="+value)
		}
	}
	setDefault("leader-elect", "false")
	// From this level on, the log has each change.
	setDefault("v", "2")
	if s.runs(namespaceController) {
		// There is only one API server, so the delay only has to be longer than a request that creates an object, with
		// its webhooks.
		setDefault("namespace-finalize-delay", "1s")
	}
	s.flags = append(s.flags, o.flags...)
	return s, nil
}

// addedControllers returns the controllers that run in addition to the user's list.
func addedControllers(chosen []string, isDryRun, deletesNodelessPods bool) []string {
	var wanted, added []string
	if len(chosen) == 0 {
		wanted = append(wanted, garbageCollector)
	}
	// Only the garbage collector has a dry run.
	if len(chosen) == 0 && !isDryRun {
		wanted = append(wanted, namespaceController)
	}
	if (len(chosen) == 0 || hasEntry(chosen, "*")) && !isDryRun {
		wanted = append(wanted, claimProtection, volumeProtection)
	}
	if deletesNodelessPods {
		wanted = append(wanted, nodelessPods)
	}
	for _, name := range wanted {
		if !hasEntry(chosen, name) && !hasEntry(chosen, "-"+name) {
			added = append(added, name)
		}
	}
	return added
}

func (s settings) runs(controller string) bool {
	if hasEntry(s.controllers, controller) {
		return true
	}
	needsItsName := controller == claimProtection || controller == volumeProtection || controller == nodelessPods
	return hasEntry(s.controllers, "*") && !needsItsName && !hasEntry(s.controllers, "-"+controller)
}

func (s settings) covers(namespace string) bool {
	return len(s.namespaces) == 0 || matchesAny(s.namespaces, namespace)
}

// matchesAny tells whether a namespace is among names, each of which can end with "*".
func matchesAny(patterns []string, namespace string) bool {
	for _, pattern := range patterns {
		prefix, isPrefix := strings.CutSuffix(pattern, "*")
		if namespace == pattern || isPrefix && namespace != "" && strings.HasPrefix(namespace, prefix) {
			return true
		}
	}
	return false
}

// flagValues returns the values of each flag by its name without hyphens. gc-daemon has no positional arguments, so an
// argument without two hyphens is a value or a short flag.
func flagValues(args []string) map[string][]string {
	values := map[string][]string{}
	for i, arg := range args {
		if !strings.HasPrefix(arg, "--") {
			if strings.TrimRight(arg, "=0123456789") == "-v" {
				values["v"] = nil
			}
			continue
		}
		name, value, hasValue := strings.Cut(arg[2:], "=")
		if !hasValue && i+1 < len(args) && !strings.HasPrefix(args[i+1], "--") {
			value = args[i+1]
		}
		values[name] = append(values[name], value)
	}
	return values
}

// configValues returns the values in the file of --config. If the file is unreadable or invalid, it returns none, and
// gc-daemon reports the problem.
func configValues(paths []string) map[string][]string {
	values := map[string][]string{}
	if len(paths) == 0 {
		return values
	}
	text, _ := os.ReadFile(paths[0])
	var file map[string]any
	if yaml.Unmarshal(text, &file) != nil {
		return values
	}
	for name, value := range file {
		items, isList := value.([]any)
		if !isList && value != nil {
			items = []any{value}
		}
		values[name] = nil
		for _, item := range items {
			values[name] = append(values[name], fmt.Sprint(item))
		}
	}
	return values
}

// listOf splits values at commas.
func listOf(values []string) []string {
	var entries []string
	for _, entry := range strings.Split(strings.Join(values, ","), ",") {
		if entry = strings.TrimSpace(entry); entry != "" {
			entries = append(entries, entry)
		}
	}
	return entries
}

func currentNamesOf(entries []string) []string {
	var renamed []string
	for _, entry := range entries {
		name := strings.TrimPrefix(entry, "-")
		if current, ok := currentNames[name]; ok {
			entry = strings.TrimSuffix(entry, name) + current
		}
		renamed = append(renamed, entry)
	}
	return renamed
}

func hasEntry(list []string, entry string) bool {
	for _, it := range list {
		if it == entry {
			return true
		}
	}
	return false
}
