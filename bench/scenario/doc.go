// Package scenario holds the benchmark scenarios, one per file. All use the same steps:
//
//	Env.Run         keep the timeline, and the result of a run that ends early
//	Env.Build       create users through the admin API, start workers
//	World.Connect   connect devices and wait until they are drained
//	World.Measure   warm up, measure, stop sending, wait for open messages
//	World.Finish    audit every message and check that the run is valid
//
// A scenario only records figures. The shared steps decide whether the messages
// are correct and the measurement is valid. To add a scenario, implement
// Scenario and list it in All.
package scenario
