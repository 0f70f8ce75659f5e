/** The version of this package. The release build and the web app's build replace "0.0.0" with the project's version. */
export const version: string = "0.0.0";
