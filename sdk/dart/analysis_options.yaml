# The rules are listed here, so that analysis needs no package.
analyzer:
  language:
    strict-casts: true
    strict-inference: true
    strict-raw-types: true
linter:
  rules:
    - always_declare_return_types
    - annotate_overrides
    - avoid_dynamic_calls
    - avoid_relative_lib_imports
    - avoid_shadowing_type_parameters
    - avoid_types_as_parameter_names
    - avoid_void_async
    - await_only_futures
    - camel_case_types
    - cancel_subscriptions
    - collection_methods_unrelated_type
    - comment_references
    - constant_identifier_names
    - control_flow_in_finally
    - curly_braces_in_flow_control_structures
    - directives_ordering
    - discarded_futures
    - empty_catches
    - hash_and_equals
    - library_private_types_in_public_api
    - non_constant_identifier_names
    - only_throw_errors
    - prefer_final_fields
    - prefer_final_locals
    - prefer_is_empty
    - prefer_single_quotes
    - type_annotate_public_apis
    - unawaited_futures
    - unnecessary_statements
    - unrelated_type_equality_checks
    - use_rethrow_when_possible
    - void_checks
