package api

import "github.com/rookery-im/rookery/transport/internal/destructive"

// destructiveInputs lists what the calls that delete, remove or ban read besides their path.
// Such a call is refused if it has anything else.
var destructiveInputs = map[string]destructive.Inputs{
	"DELETE /v1/users/{id}":                            {Body: true},
	"PUT /v1/users/{id}/password":                      {Body: true},
	"POST /v1/conversations/{conversation}/dismiss":    {Body: true},
	"DELETE /v1/conversations/{conversation}/messages": {Parameters: []string{"id"}},
	"DELETE /v1/groups/{group}/members/{user}":         {Flags: []string{"ban"}},

	"DELETE /v1/conversations/{conversation}/messages/{message}": {Flags: []string{"media"}, Parameters: []string{"editBy"}},

	"DELETE /v1/server/users/{id}":                    {Flags: []string{"media", "purge"}},
	"PUT /v1/server/users/{id}/ban":                   {Body: true},
	"DELETE /v1/server/groups/{group}/members/{user}": {Flags: []string{"ban"}},
	"DELETE /v1/server/media/{id}":                    {Flags: []string{"idOnly"}},
	"DELETE /v1/server/uploads/{upload}":              {Parameters: []string{"user"}},

	// The handler explains why it refuses editBy.
	"DELETE /v1/server/users/{id}/conversations/{conversation}/messages/{message}": {Flags: []string{"media", "olderChanges"}, Parameters: []string{"author", "editBy"}},
}
