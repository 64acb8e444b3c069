package gctest

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	checkInterval = 20 * time.Millisecond
	lookInterval  = 2 * time.Second
	// A running operator has this long to create a deleted object again, before an assertion passes.
	settleTime = 100 * time.Millisecond
)

// check is one call of an assertion. This file has the steps that all assertions share.
type check struct {
	Assertions
	reader *reader
	// For the test's log.
	notes []string
}

// outcome is the result of one look at the API server.
type outcome struct {
	left []*object
	// What could not be read.
	gaps []string
}

func (o outcome) isClean() bool {
	return len(o.left)+len(o.gaps) == 0
}

// retry repeats a step until it succeeds, finds a mistake in the test, or the time is up.
func (c *check) retry(timeout time.Duration, step func() error) error {
	for deadline := time.Now().Add(timeout); ; time.Sleep(settleTime) {
		if err := step(); err == nil || errors.As(err, &permanentError{}) || time.Now().After(deadline) {
			return err
		}
	}
}

// wait returns after two clean looks in a row, or with the first other one after the timeout.
func (c *check) wait(look func() outcome) outcome {
	deadline, wasClean := time.Now().Add(c.timeout), false
	for {
		began := time.Now()
		result := look()
		switch {
		case result.isClean() && wasClean, !result.isClean() && began.After(deadline):
			return result
		case result.isClean():
			time.Sleep(settleTime)
		case len(result.left) > 0:
			c.waitForOne(result.left[0], deadline)
		default:
			time.Sleep(settleTime)
		}
		wasClean = result.isClean()
	}
}

// waitForOne returns when another look is worthwhile. A look can take a request for each of hundreds of kinds, which
// would slow down the deletions.
func (c *check) waitForOne(o *object, deadline time.Time) {
	for began := time.Now(); ; {
		time.Sleep(checkInterval)
		current, err := c.reader.get(o.resource, o.Namespace, o.Name)
		if err != nil || current == nil || current.UID != o.UID || time.Since(began) > lookInterval || time.Now().After(deadline) {
			return
		}
	}
}

// waitForNone waits until a function selects nothing from a snapshot of a namespace, or of everything.
func (c *check) waitForNone(namespace string, selectLeft func(*snapshot) []*object) outcome {
	return c.wait(func() outcome {
		s, err := c.reader.snapshot(namespace)
		if err != nil {
			return outcome{gaps: []string{err.Error()}}
		}
		return outcome{selectLeft(s), s.gaps()}
	})
}

func (c *check) resolve(objects []Object, isPattern bool) (targets []target, err error) {
	err = c.retry(c.timeout, func() error {
		targets, err = c.reader.resolve(objects, isPattern)
		return err
	})
	return targets, err
}

func (c *check) completeSnapshot() (s *snapshot, err error) {
	err = c.retry(c.timeout, func() error {
		if s, err = c.reader.snapshot(""); err == nil && len(s.gaps()) > 0 {
			err = errors.New(findings{}.text("cannot tell which objects exist.", s.gaps()))
		}
		return err
	})
	return s, err
}

// delete uses the policy that the object's finalizers ask for, because any other would remove them. It does nothing to a
// terminating object for the same reason. It returns the last version that it has read.
func (c *check) delete(o *object) (*object, error) {
	for deadline := time.Now().Add(requestTimeout); !o.isTerminating(); {
		policy := o.deletionPolicy()
		preconditions := &metav1.Preconditions{UID: &o.UID, ResourceVersion: &o.ResourceVersion}
		err := c.reader.metadata.Resource(o.resource.GroupVersionResource).Namespace(o.Namespace).Delete(
			context.Background(), o.Name, metav1.DeleteOptions{PropagationPolicy: &policy, Preconditions: preconditions})
		if err == nil || apierrors.IsNotFound(err) {
			break
		}
		// Somebody else may have changed or deleted it meanwhile.
		current, failure := c.reader.get(o.resource, o.Namespace, o.Name)
		if failure == nil && (current == nil || current.UID != o.UID) {
			break
		}
		if failure != nil || !current.isTerminating() &&
			(!apierrors.IsConflict(err) || current.ResourceVersion == o.ResourceVersion || time.Now().After(deadline)) {
			return o, fmt.Errorf("cannot delete %s: %w", o, err)
		}
		o = current
	}
	return o, nil
}

// failure explains an outcome. The headline counts the objects that are left; if it is empty, they are named instead. known
// has findings from other sources.
func (c *check) failure(headline string, result outcome, e evidence, known findings) error {
	if len(result.left) == 0 {
		return errors.New(known.text(fmt.Sprintf("cannot tell within %v whether everything is gone.", c.timeout), result.gaps))
	}
	counted := result.left
	if headline == "" {
		headline, counted = c.stillThere(result.left), nil
	}
	now, err := c.reader.snapshot("")
	if err != nil {
		return errors.New(known.text(headline, append(result.gaps, err.Error()), counted...))
	}
	e.now, e.left, e.daemon = now, result.left, c.collector.state(now, result.left)
	gaps := now.gaps()
	for _, gap := range result.gaps {
		if !hasEntry(gaps, gap) {
			gaps = append(gaps, gap)
		}
	}
	return errors.New(append(known, explain(e)...).text(headline, gaps, counted...))
}

// stillThere is the headline for objects that should be gone.
func (c *check) stillThere(left []*object) string {
	if len(left) == 1 {
		return fmt.Sprintf("%s still exists after %v.", left[0], c.timeout)
	}
	return fmt.Sprintf("%s still exist after %v.", namesOf(left), c.timeout)
}
