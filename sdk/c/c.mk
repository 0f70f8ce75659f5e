.PHONY: sdk-c-test
sdk-c-test: lib
	$(CC) -Wall -Wextra -Wpedantic -Werror -pthread -o bin/rookery_test sdk/c/rookery_test.c -Lbin -lrookery -Wl,-rpath,'$(CURDIR)/bin'
	bin/rookery_test
