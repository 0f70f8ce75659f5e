package report

import (
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Requirement is a bound on one number of the JSON, such as deliverMs.p99<100.
type Requirement struct {
	text, figure, operator string
	bound                  float64
}

var requirementForm = regexp.MustCompile(`^\s*([\w.]+)\s*(<=|>=|==|<|>)\s*(\S+)\s*$`)

// ParseRequirement refuses a figure that no result has.
func ParseRequirement(text string) (Requirement, error) {
	parts := requirementForm.FindStringSubmatch(text)
	if parts == nil {
		return Requirement{}, fmt.Errorf("must be a metric, an operator (< <= == >= >) and a number, in quotes, such as %q", "deliverMs.p99<100")
	}
	bound, err := strconv.ParseFloat(parts[3], 64)
	if err != nil || math.IsNaN(bound) {
		return Requirement{}, fmt.Errorf("%q is not a number", parts[3])
	}
	if _, _, known := lookUp(&Result{}, parts[1]); !known {
		return Requirement{}, fmt.Errorf("the JSON result has no metric %s", parts[1])
	}
	return Requirement{strings.TrimSpace(text), parts[1], parts[2], bound}, nil
}

// Require records which requirements a result meets, and which it misses.
func (r *Result) Require(all []Requirement) {
	r.requireTarget()
	for _, q := range all {
		err := q.Check(r)
		if r.Incomplete != "" {
			err = fmt.Errorf("%s was not tested, because the run ended early", q.text)
		}
		if err != nil {
			r.Missed, r.MissedBecause = append(r.Missed, q.text), append(r.MissedBecause, err.Error())
		} else {
			r.Met = append(r.Met, q.text)
		}
	}
}

// Check returns an error if the worst step misses the requirement, or if a step lacks the figure.
// If the requirement covers no step, Check tests the figure of the whole result.
func (q Requirement) Check(r *Result) error {
	steps := slices.DeleteFunc(q.inSteps(r), func(s stepValue) bool {
		return s.uncovered || q.isLower() && s.offered <= q.bound
	})
	if len(steps) == 0 || r.isOfClosedLoop(q.figure) {
		v, measured, _ := lookUp(r, q.figure)
		if !measured {
			return fmt.Errorf("%s was not measured", q.figure)
		}
		if err := q.test(q.figure, v); err != nil || len(steps) == 0 {
			return err
		}
	}

	worst := steps[0]
	for _, s := range steps {
		if s.unknown != "" {
			return fmt.Errorf("%s was not measured in %s%s, because %s", q.figure, s.step, s.ofRun, s.unknown)
		}
		if q.isLower() && s.value < worst.value || q.isUpper() && s.value > worst.value {
			worst = s
		}
	}
	return q.test(q.figure+" in "+worst.step+worst.ofRun, worst.value)
}

// CheckRatio is Check for the figure of one result over that of an earlier one, in the steps that both have.
func (q Requirement) CheckRatio(before, after *Result) error {
	older, newer := q.inSteps(before), q.inSteps(after)
	compared := false
	for _, s := range newer {
		a, b := named(older, s.step), named(newer, s.step)
		both := slices.Concat(a, b)
		if len(a) == 0 || !slices.ContainsFunc(both, func(s stepValue) bool { return !s.uncovered }) {
			continue
		}
		if slices.ContainsFunc(both, func(s stepValue) bool { return s.uncovered || s.unknown != "" }) {
			return fmt.Errorf("%s was not measured in %s of both runs", q.figure, s.step)
		}
		if err := q.testRatio(q.figure+" in "+s.step, medianOf(a), medianOf(b)); err != nil {
			return err
		}
		compared = true
	}
	if compared && !after.isOfClosedLoop(q.figure) {
		return nil
	}

	a, inBefore, _ := lookUp(before, q.figure)
	b, inAfter, _ := lookUp(after, q.figure)
	if !inBefore || !inAfter {
		return fmt.Errorf("%s was not measured in both runs", q.figure)
	}
	return q.testRatio(q.figure, a, b)
}

func (q Requirement) testRatio(name string, before, after float64) error {
	ratio := after / before
	if before == 0 && after == 0 { // that is both "none" and "as many as before"
		if q.test(name, 0) == nil {
			return nil
		}
		ratio = 1
	}
	return q.test(name+" (new / old)", ratio)
}

func (q Requirement) test(name string, v float64) error {
	holds := map[string]bool{"<": v < q.bound, "<=": v <= q.bound, "==": v == q.bound, ">=": v >= q.bound, ">": v > q.bound}
	if holds[q.operator] {
		return nil
	}
	return fmt.Errorf("%s is %.6g, and must be %s %g", name, v, q.operator, q.bound)
}

// lookUp follows a path of JSON names and indices in a result or a part of it.
// known reports whether any result can have a number there.
// A count of 0 is measured, as are most of Browsers, but any other 0 stands for a figure that is left out.
func lookUp(r any, path string) (value float64, measured, known bool) {
	v, present := reflect.ValueOf(r), true
	for name := range strings.SplitSeq(path, ".") {
		if v.Kind() == reflect.Pointer {
			if v.IsNil() {
				v, present = reflect.New(v.Type().Elem()), false
			}
			v = v.Elem()
		}

		switch v.Kind() {
		case reflect.Struct:
			v = fieldByJSONName(v, name)
		case reflect.Slice:
			i, err := strconv.ParseUint(name, 10, 31)
			if err != nil {
				return 0, false, false
			}
			if int(i) < v.Len() {
				v = v.Index(int(i))
			} else {
				v, present = reflect.Zero(v.Type().Elem()), false
			}
		default:
			return 0, false, false
		}
	}

	switch {
	case v.CanFloat():
		return v.Float(), present && (!v.IsZero() || zeroIsMeasured(path)), true
	case v.CanUint():
		return float64(v.Uint()), present, true
	case v.CanInt(): // int64 are bytes
		return float64(v.Int()), present && (v.Kind() == reflect.Int || !v.IsZero()), true
	}
	return 0, false, false
}

// fieldByJSONName returns the zero Value if a struct has no such field.
func fieldByJSONName(v reflect.Value, name string) reflect.Value {
	for i := range v.NumField() {
		if tag, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("json"), ","); tag == name && name != "" {
			return v.Field(i)
		}
	}
	return reflect.Value{}
}
