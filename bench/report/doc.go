// Package report presents results as a table, as JSON, as an HTML page with charts, and as a
// comparison of two runs.
package report
