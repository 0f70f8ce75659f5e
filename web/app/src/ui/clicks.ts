/** For a control that appears under the pointer after a click. The second half of a double click was not meant for it. */
export function onFirstClick(run: () => void): (event: MouseEvent) => void {
  return (event) => {
    if (event.detail <= 1) run();
  };
}
