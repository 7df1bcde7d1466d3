# plant.awk TABLE...: the deliberate mistakes of tests/mutants (the README there explains the tables).
#
# awk -f plant.awk TABLE...                          says which rows are not sound: an old text must
#                                                    occur exactly once in its file
# awk -v mutant=N -v to=DIR -f plant.awk TABLE...    writes the changed files of mutant N to DIR/src,
#                                                    and prints their names
function say(text) {
    printf "%s:%d: %s\n", table, line, text >"/dev/stderr"
    bad = 1
}
function text_of(file,    text, row) {
    if (!(file in whole)) {
        text = "\n"
        while ((getline row <file) > 0) {
            text = text row "\n"
        }
        close(file)
        whole[file] = text
    }
    return whole[file]
}
# Old and new text are whole lines: both have a newline before and after.
function end_edit(    text, at, rest) {
    if (file == "") {
        return
    }
    text = file in changed ? changed[file] : text_of(file)
    at = index(text, old)
    rest = substr(text, at + 1)
    if (text == "\n") {
        say("mutant " number ": no " file)
    } else if (old == "\n" || old == new) {
        say("mutant " number ": nothing to replace, or by the same, in " file)
    } else if (at == 0) {
        say("mutant " number ": its old text is not in " file)
    } else if (index(rest, old) > 0) {
        say("mutant " number ": its old text is more than once in " file)
    } else {
        changed[file] = substr(text, 1, at - 1) new substr(rest, length(old))
    }
    file = ""
}
function end_mutant(    path, folder) {
    end_edit()
    if (number != "" && !has_edits && !is_passed_by) {
        say("mutant " number " changes nothing")
    }
    for (path in changed) {
        if (mutant != "" && !bad) {
            folder = to "/" path
            sub(/\/[^\/]*$/, "", folder)
            system("mkdir -p '" folder "'")
            printf "%s", substr(changed[path], 2) >(to "/" path)
            close(to "/" path)
            print path
        }
        delete changed[path]
    }
    has_edits = 0
}
function exists(path) {
    return text_of(path) != "\n"
}
function begin_mutant(    i) {
    end_mutant()
    table = FILENAME
    line = FNR
    number = $1
    is_passed_by = mutant != "" && mutant != number
    if (NF < 5 || $3 !~ /^(safety|liveness|api|storage|decoder)$/) {
        say("not `number name kind rule killer...`")
    }
    for (i = 5; i <= NF && !is_passed_by; i++) {
        if ($i ~ /^test_/ && !exists("tests/unit/" $i ".c") && !exists("tests/crash/" $i ".c")) {
            say("mutant " number ": there is no " $i)
        }
    }
    if (number in seen) {
        say("mutant " number " is also in " seen[number])
    }
    seen[number] = FILENAME
}
/^[0-9]/ {
    begin_mutant()
    next
}
/^(#|$)/ || is_passed_by {
    next
}
/^src\/.*\.c$/ {
    end_edit()
    file = $0
    old = new = "\n"
    has_edits = 1
    next
}
/^[-+ ]/ && file != "" {
    if (!/^\+/) {
        old = old substr($0, 2) "\n"
    }
    if (!/^-/) {
        new = new substr($0, 2) "\n"
    }
    next
}
{
    table = FILENAME
    line = FNR
    say("neither a mutant, a .c file of src, nor a line that begins with -, + or a space")
}
END {
    end_mutant()
    exit bad
}
