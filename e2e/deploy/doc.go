// Package deploy runs the container image as the Compose file and the Helm chart describe it.
// The tests have the build tag deploy. `make deploy-check` builds the image and runs them.
package deploy
