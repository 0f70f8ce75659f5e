package fault

// ReasonReports means that the caller has made too many reports today, or that too many are open.
const ReasonReports = "reports"
