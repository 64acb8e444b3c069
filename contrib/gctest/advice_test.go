package gctest

import (
	"reflect"
	"testing"
)

func TestAdviceFitsTheChanges(t *testing.T) {
	const uid = "00000000-0000-4000-8000-000000000001"
	const collected = "deleted pods shop/a (Background): its owners are gone or wait for it: "
	journal := func(owner deletedObject) (bool, error) {
		return owner == deletedObject{Kind: "Job", Namespace: "shop", Name: "real", UID: uid}, nil
	}
	noJournal := func(deletedObject) (bool, error) { return false, errNotRunning }
	for _, test := range []struct {
		change     string
		wasDeleted ownerCheck
		want       []string
	}{
		{collected + "Job real (uid " + uid + ")", journal, []string{adviceForDependents}},
		{collected + "Job other (uid " + uid + ")", journal, []string{adviceForAbsentOwners}},
		{collected + "Job real (uid " + uid + ")", noJournal, []string{adviceForAbsentOwners, adviceForDependents}},
		{collected + "Job made-up (uid 1234)", noJournal, []string{adviceForAbsentOwners}},
		{referencesChange + "pods shop/a", journal, []string{adviceForReferences}},
		{"removed the finalizer kubernetes.io/pvc-protection from persistentvolumeclaims shop/a: why", journal, []string{adviceForFinalizers}},
		{"deleted the terminating pods shop/a: why", journal, []string{adviceForPods}},
		{"deleted jobs.batch shop/a (Foreground): its TTL has expired", journal, nil},
	} {
		changes := []string{test.change, test.change}
		got := adviceFor(changes, test.wasDeleted)
		if mayHaveDeletedTwice(changes, reportSources{wasDeleted: test.wasDeleted, mayHaveMissed: func(it string) bool { return it == "pods" }}) {
			got = append(got, adviceForDependents)
		}
		if !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: got %q, want %q", test.change, got, test.want)
		}
	}
}
