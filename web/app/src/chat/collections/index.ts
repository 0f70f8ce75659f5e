export { Export } from "./Export";
export { Gallery, Starred } from "./panels";
