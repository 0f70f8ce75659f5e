/** The version of this package. A release and the web app's build replace the number with the project's version. */
export const version: string = "0.0.0";
