module flotilla-examples

go 1.19
