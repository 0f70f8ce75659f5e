# Prints the public declarations of Kotlin or Dart files, each with its owners.
# Both SDKs are formatted, so the indentation shows the owner. Compiling them would take minutes.
{ sub(/\/[\/*].*/, ""); gsub(/"[^"]*"|'[^']*'/, "") }
/^ *($|[]*@)}]|import |package )/ { next }
{
  indent = match($0, /[^ ]/)
  while (top && indents[top] >= indent) top--
  name = (top && !owners[top]) ? "" : (FILENAME ~ /\.kt$/) ? kotlin($0) : dart($0)
  if (name) print owners[top] name
  owner = (name && $0 ~ /(class|enum|interface|object) /) ? owners[top] name "." : ""
  indents[++top] = indent
  owners[top] = owner
}

function lastWord(text) { sub(/.*[ .]/, "", text); return text }

# The properties of a data class and the entries of an enum are public without the word.
function kotlin(line) {
  if (line !~ /^ *(public |(override )?val [a-zA-Z0-9]+:.*,$|[A-Z0-9_]+\(\),)/) return ""
  sub(/( private constructor| *[(:={]).*/, "", line)
  return lastWord(line)
}

function dart(line) {
  sub(/Function\([^)]*\)/, "", line)
  sub(/( extends | implements | on | *[(=;{]).*/, "", line)
  return lastWord(line) ~ /^_/ ? "" : lastWord(line)
}
