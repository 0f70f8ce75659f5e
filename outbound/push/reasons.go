package push

// knownReasons are the push services' error codes that an error message may quote. No other text of a response is
// quoted, because it could repeat the request, which contains a notification's text or a token.
var knownReasons = []string{
	// APNs
	"BadCertificate", "BadCertificateEnvironment", "BadCollapseId", "BadDeviceToken", "BadEnvironmentKeyIdInToken",
	"BadEnvironmentKeyInToken", "BadExpirationDate", "BadMessageId", "BadPath", "BadPriority", "BadTopic",
	"DeviceTokenNotForTopic", "DuplicateHeaders", "ExpiredProviderToken", "ExpiredToken", "Forbidden", "IdleTimeout",
	"InternalServerError", "InvalidProviderToken", "InvalidPushType", "MethodNotAllowed", "MissingDeviceToken",
	"MissingProviderToken", "MissingTopic", "PayloadEmpty", "PayloadTooLarge", "ServiceUnavailable", "Shutdown",
	"TooManyProviderTokenUpdates", "TooManyRequests", "TopicDisallowed", "Unregistered", "UnrelatedKeyIdInToken",

	// FCM, and Google's APIs in general
	"APNS_AUTH_ERROR", "DEADLINE_EXCEEDED", "FAILED_PRECONDITION", "INTERNAL", "INVALID_ARGUMENT", "NOT_FOUND",
	"PERMISSION_DENIED", "QUOTA_EXCEEDED", "RESOURCE_EXHAUSTED", "SENDER_ID_MISMATCH", "THIRD_PARTY_AUTH_ERROR",
	"UNAUTHENTICATED", "UNAVAILABLE", "UNREGISTERED", "UNSPECIFIED_ERROR",

	// Google's token endpoint
	"access_denied", "admin_policy_enforced", "deleted_client", "disabled_client", "invalid_client", "invalid_grant",
	"invalid_request", "invalid_scope", "unauthorized_client", "unsupported_grant_type",
}
