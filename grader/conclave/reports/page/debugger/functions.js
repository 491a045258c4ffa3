/* functions.js - the field that goes to a function by its name. */
import { make } from "../timeline.js";
import { answer } from "./cursor.js";
import { whenRan } from "./questions.js";
import { RUN } from "./run.js";
import { byId, inputById } from "./text.js";

export function offerFunctions() {
  const field = inputById("functions");
  const names = RUN.functions.map((fn) => `${fn.name} (${fn.file.name})`);
  const list = make("datalist", "", ...[...new Set(names)].map((name) => new Option(name)));
  list.id = "function-names";
  field.after(list);

  const leave = () => {
    field.value = "";
    byId("source").focus();
  };
  /* The whole name is preferred to its beginning, and that to any other part. */
  const choose = () => {
    const typed = field.value.trim();
    const index = [names.findIndex((name) => name.startsWith(`${typed} (`)),
      names.findIndex((name) => name.startsWith(typed)),
      names.findIndex((name) => name.includes(typed))].find((at) => at >= 0);
    leave();
    if (!typed) return;
    if (index === undefined) answer(`No recorded function is called ${typed}.`);
    else whenRan(RUN.functions[index].file, RUN.functions[index].first, -1, true);
  };
  field.oninput = () => {
    if (names.includes(field.value)) choose();
  };
  field.onkeydown = (event) => {
    event.stopPropagation();
    if (event.key === "Enter") choose();
    else if (event.key === "Escape") leave();
  };
}
