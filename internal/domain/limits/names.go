package limits

// User names.
const (
	// Spellings is how many ids that differ only in case are recorded for one name. Several
	// exist only with an external issuer, or in data of release 0.1.
	Spellings = 64
	// DirectoryPage is how many actors one request for a list of users reads on the loop.
	DirectoryPage = 128
	// DirectoryUsers is the most accounts that users can search by name.
	DirectoryUsers = 100_000
	// DirectoryResults is the most accounts that such a search returns.
	DirectoryResults = 20
)
